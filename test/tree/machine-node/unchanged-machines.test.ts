/** Machines that plain XState runs, and that must run as nodes without a change. */
import { describe, expect, it } from "vitest";
import { createMachine, sendParent } from "xstate";
import { describeMachine } from "../../../src/tree/statechart/describe.js";
import { listener, stage } from "./stage.js";

/** Runs the machine as a child, and returns what its parent's machine has received. */
async function heardFrom(config: object) {
  const all = stage();
  const { heard, machine } = listener();
  all.add("hq", { machine, children: [{ id: "site", machine: createMachine(config as never) }] });
  await all.world.run(5_000);
  return { ...all, heard };
}

describe("a state whose initial names nothing", () => {
  it.for([["missing"], [{ target: "missing" }]])("keeps no machine from starting: %j", async ([initial]) => {
    const states = { on: { entry: sendParent({ type: "on" }) }, unused: { initial, states: { idle: {} } } };
    const { heard } = await heardFrom({ initial: "on", states });
    expect(heard).toEqual([{ type: "on" }]);
    const chart = describeMachine(createMachine({ initial: "on", states } as never));
    expect(chart.states.filter(({ isInitial }) => isInitial).map(({ path }) => path)).toEqual(["on"]);
  });
});

it("delivers the sendParent of an initial transition", async () => {
  const initial = { target: "on", actions: sendParent({ type: "first" }) };
  const { heard } = await heardFrom({ initial, states: { on: {} } });
  expect(heard).toEqual([{ type: "first" }]);
});

describe("an event between machines", () => {
  it("carries each error as its name, message and code", async () => {
    const error = Object.assign(new TypeError("no paper"), { code: "EMPTY", request: { password: "secret" } });
    const inheriting = Object.assign(Object.create(Error.prototype) as Error, { message: "jam" });
    const others = [inheriting, new DOMException("stopped", "AbortError")];
    const at = new Date(5);
    const { heard } = await heardFrom({ entry: sendParent({ type: "failed", error, nested: { others }, at }) });
    const nested = {
      others: [
        { name: "Error", message: "jam" },
        { name: "AbortError", message: "stopped", code: 20 },
      ],
    };
    expect(heard).toEqual([
      { type: "failed", error: { name: "TypeError", message: "no paper", code: "EMPTY" }, nested, at },
    ]);
  });

  it("is dropped with a warning if it holds an actor, also beside an error", async () => {
    const entry = sendParent(({ self }) => ({ type: "hello", error: new Error("x"), replyTo: self }));
    const { heard, logged } = await heardFrom({ entry });
    expect(heard).toEqual([]);
    expect(logged("machine.dropped")).toMatchObject([{ type: "hello", count: 1 }]);
  });
});
