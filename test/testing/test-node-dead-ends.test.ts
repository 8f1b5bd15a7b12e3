/** Which states `testNode` calls dead ends, and the paths that it gives to them. */
import { describe, expect, it } from "vitest";
import { assign, createMachine } from "xstate";
import { testNode } from "../../src/testing/index.js";
import { tree } from "./generated-kit.js";

const events = [{ type: "go" }];

/** It counts down in `working`, and leaves if the count reaches zero. */
function counter(step: number) {
  const count = assign(({ context }: { context: { left: number } }) => ({ left: context.left - step }));
  const isDone = ({ context }: { context: { left: number } }) => context.left === 0;
  const again = { target: "working", reenter: true, actions: count };
  return createMachine({
    context: { left: 30 },
    initial: "idle",
    states: {
      idle: { on: { go: { target: "working", actions: assign({ left: 30 }) } } },
      working: { after: { 1_000: [{ guard: isDone, target: "idle" }, again] } },
    },
  } as never);
}

describe.each([{}, { maxSteps: 20 }])("with %o", (options) => {
  it("does not list a state that counts down and then leaves", async () => {
    const { deadEnds } = await testNode(tree({ machine: counter(1) }), { events, ...options });
    expect(deadEnds).toEqual([]);
  });
});

it.each([0, -1])("lists a state whose count changes by %d and never ends", async (step) => {
  const { deadEnds } = await testNode(tree({ machine: counter(step) }), { events });
  expect(deadEnds).toEqual(["working"]);
});

it("gives each dead end a path that replays into it", async () => {
  const create = tree({ machine: counter(0) });
  const report = await testNode(create, { events });
  const replay = report.deadEndPaths["working"] ?? "";
  expect(replay).toContain("2. send go → working");
  const values: unknown[] = [];
  await testNode(create, { events, replay, check: (_node, { view }) => void values.push(view.value) });
  expect(values.at(-1)).toBe("working");
});
