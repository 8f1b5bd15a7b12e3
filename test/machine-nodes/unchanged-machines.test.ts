/** Machines that plain XState runs, and that must run as nodes without a change. */
import { describe, expect, it } from "vitest";
import { assign, createMachine, fromPromise, sendParent } from "xstate";
import { createNode, machineAt } from "../../src/index.js";
import { testNode } from "../../src/testing/index.js";
import { describeMachine } from "../../src/statechart/describe.js";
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

describe("an event from another machine", () => {
  async function run(config: object, machineOptions: object = {}) {
    const all = stage();
    const children = [{ id: "a", machine: createMachine({ entry: sendParent({ type: "go" }) }) }];
    const hq = all.add("hq", { machine: createMachine(config as never), machineOptions, children, onFailed: "end" });
    await all.world.run(3_000);
    return { ...all, hq };
  }

  it.for<[string, () => unknown]>([
    ["a Set", () => new Set([1])],
    ["2 MB", () => "x".repeat(2_000_000)],
  ])("may put %s into the context, and makes no view", async ([, make]) => {
    const seen: string[] = [];
    const actions = [assign({ value: make }), () => void seen.push("action")];
    const publicContext = (): void => void seen.push("view");
    await run({ context: {}, on: { go: { actions } } });
    await run({ context: {}, on: { go: { actions } } }, { publicContext });
    expect(seen).toEqual(["action", "action"]);
  });

  const spinning = {
    initial: "idle",
    states: { idle: { on: { go: { target: "a", actions: () => {} } } }, a: { always: "b" }, b: { always: "a" } },
  };

  it("crashes a machine that loops for ever after an action", async () => {
    const { logged } = await run(spinning);
    expect(logged("machine.crashed")).toHaveLength(1);
  });

  it("is rejected for such a loop before any action", async () => {
    const { logged } = await run({ ...spinning, states: { ...spinning.states, idle: { on: { go: "a" } } } });
    expect(logged("machine.crashed")).toEqual([]);
    expect(logged("machine.dropped")).toHaveLength(1);
  });

  it("logs no error if the machine has ended", async () => {
    const { world, add, logged } = stage();
    const match = createMachine({ initial: "on", states: { on: { on: { go: "over" } }, over: { type: "final" } } });
    const hq = add("hq", { machine: match });
    await world.run(1_000);
    const sends = Promise.allSettled([1, 2].map(() => machineAt(hq, "hq").send({ type: "go" })));
    await world.run(3_000);
    expect(await sends).toMatchObject([{ status: "fulfilled" }, { reason: { code: "MACHINE_NOT_RUNNING" } }]);
    expect(logged("handler.failed")).toEqual([]);
  });
});

describe("testNode with a Set in the context", () => {
  const machine = createMachine({ context: {}, on: { add: { actions: assign({ ids: () => new Set([1]) }) } } });
  const events = [{ type: "add" }];

  it("takes the event", async () => {
    const contexts: unknown[] = [];
    const check = (_: unknown, { view }: { view: { context: unknown } }): void => void contexts.push(view.context);
    await testNode((here) => createNode({ path: "hq", ...here, machine }), { events, check });
    expect(contexts).toContainEqual({ ids: new Set([1]) });
  });

  it("fails where publicContext shows it", async () => {
    const machineOptions = { publicContext: (context: unknown) => context };
    const test = testNode((here) => createNode({ path: "hq", ...here, machine, machineOptions }), { events });
    await expect(test).rejects.toThrow("cannot be sent");
  });
});

describe("a crash", () => {
  async function crashOf(machine: ReturnType<typeof createMachine>) {
    const { world } = stage();
    const lines: string[] = [];
    const keep = (fields: object, text: string): void => void lines.push(`${text} ${JSON.stringify(fields)}`);
    const logger = { debug: keep, info: keep, warn: keep, error: keep };
    const children = [{ id: "a", machine, restart: "temporary" as const }];
    world.process("hq", (here) => createNode({ path: "hq", ...here, logger, children }));
    await world.run(3_000);
    return lines.join("\n");
  }

  const rejecting = (thrown: unknown) => createMachine({ invoke: { src: fromPromise(() => Promise.reject(thrown)) } });

  it("by a record shows its top-level fields, without secrets", async () => {
    const secrets = {
      access_token: "s3cret",
      pass: "s3cret",
      url: "https://me:s3cret@host/",
      request: { card: "s3cret" },
    };
    const log = await crashOf(rejecting({ status: 402, error: "plan_expired", ...secrets }));
    expect(log).toContain('the machine crashed: {"status":402,"error":"plan_expired"');
    expect(log).not.toContain("s3cret");
  });

  it("by a record with a message keeps that message as the reason", async () => {
    const log = await crashOf(rejecting({ message: "expired", status: 402 }));
    expect(log).toContain('the machine crashed: expired {"status":402}');
    expect(log).toContain('"reason":"the machine crashed: expired"');
  });

  it("while the machine is created fails the node", async () => {
    const machine = createMachine({});
    let reads = 0;
    // The first read is that of the check of the options.
    const get = (): unknown => {
      if (++reads > 1) throw new Error("no such action");
      return () => {};
    };
    Object.defineProperty(machine.implementations.actions, "broken", { get, enumerable: true });
    expect(await crashOf(machine)).toContain(
      "child a failed and is not restarted: the machine crashed: no such action",
    );
  });
});
