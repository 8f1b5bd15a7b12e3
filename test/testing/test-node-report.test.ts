/** The report of `testNode` has no false entries, and says what it does not know. */
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, assign, fromCallback, fromPromise, raise, setup } from "xstate";
import { createNode, sendToNode } from "../../src/index.js";
import { testNode } from "../../src/testing/index.js";

const NO_GAPS = { unreached: [], untaken: [], deadEnds: [] };
const ask = fromPromise(async () => {});
const answers = { invocations: { ask: [{ output: undefined }] } };
const samples = (...types: string[]) => ({ events: types.map((type) => ({ type })) });

function reportOf(config: object, options: object = {}, node: object = {}) {
  const machine = setup({ actors: { ask } }).createMachine(config as never) as unknown as AnyStateMachine;
  return testNode((here) => createNode({ path: "a.b", machine, ...node, ...here }), options);
}

const asking = (next: string) => ({ invoke: { src: "ask", onDone: next } });
const flag = (name: string) => ({ actions: assign({ [name]: true }) });

it.for<[string, object, object]>([
  [
    "an inner final state",
    {
      initial: "a",
      states: {
        a: { initial: "x", states: { x: { on: { go: "y" } }, y: { type: "final" } }, onDone: "b" },
        b: { on: { go: "a" } },
      },
    },
    samples("go"),
  ],
  [
    "states that raise leaves, also at the start",
    {
      initial: "boot",
      on: { booted: ".idle" },
      states: {
        boot: { entry: raise({ type: "booted" }) },
        idle: { on: { go: "checking" } },
        checking: { entry: raise({ type: "ok" }), on: { ok: "over" } },
        over: { type: "final" },
      },
    },
    samples("go"),
  ],
  [
    "an invoked machine of several steps",
    {
      initial: "a",
      states: {
        a: {
          invoke: {
            src: setup({ actors: { ask } }).createMachine({
              initial: "x",
              states: { x: asking("y"), y: asking("z"), z: asking("over"), over: { type: "final" } },
            } as never),
            onDone: "b",
          },
        },
        b: { type: "final" },
      },
    },
    answers,
  ],
  [
    "two invocations of one actor",
    {
      initial: "a",
      states: {
        a: {
          invoke: [
            { src: "ask", onDone: "b" },
            { src: "ask", onDone: "c" },
          ],
        },
        b: { type: "final" },
        c: { type: "final" },
      },
    },
    answers,
  ],
  [
    "a long timer behind a heartbeat",
    {
      initial: "a",
      states: {
        a: {
          after: { 300_000: "b" },
          initial: "x",
          states: { x: { after: { 5_000: { target: "x", reenter: true } } } },
        },
        b: { on: { go: "a" } },
      },
    },
    samples("go"),
  ],
  [
    "a guard that needs two flags",
    {
      context: {},
      initial: "a",
      states: {
        a: {
          on: {
            pay: flag("isPaid"),
            reset: { actions: assign({ isPaid: false, isSigned: false }) },
            sign: flag("isSigned"),
            go: {
              guard: ({ context }: { context: Record<string, boolean> }) => context.isPaid && context.isSigned,
              target: "b",
            },
          },
        },
        b: { type: "final" },
      },
    },
    samples("pay", "reset", "sign", "go"),
  ],
])("has no entry for %s", async ([, config, options]) => {
  expect(await reportOf(config, options)).toMatchObject(NO_GAPS);
});

describe("a machine that rests in an inner final state", () => {
  const withInner = (x: object) => ({
    initial: "a",
    states: { a: { on: { go: "b" } }, b: { initial: "x", states: { x, y: { type: "final" } } } },
  });

  it("has a dead end only in a deep search", async () => {
    const config = withInner({ on: { go: "y" } });
    expect((await reportOf(config, samples("go"))).deadEnds).toEqual([]);
    expect((await reportOf(config, { ...samples("go"), maxSteps: 500 })).deadEnds).toEqual(["b.y"]);
  });

  it("has none if the state's siblings are final too", async () => {
    expect((await reportOf(withInner({ type: "final" }), { ...samples("go"), maxSteps: 500 })).deadEnds).toEqual([]);
  });
});

it("keeps a dead end that only one context has, although further steps leave that state", async () => {
  const isOpen = ({ context }: { context: Record<string, boolean> }): boolean => context.isLocked !== true;
  const states = {
    a: { on: { lock: { ...flag("isLocked"), target: "b" }, go: "b" } },
    b: { on: { go: { guard: isOpen, target: "c" } } },
    c: { type: "final" },
  };
  expect((await reportOf({ context: {}, initial: "a", states }, samples("lock", "go"))).deadEnds).toEqual(["b"]);
});

it("is not complete for a machine whose context is never the same again", async () => {
  const config = { context: { id: 0 }, on: { go: { actions: assign({ id: () => Math.random() }) } } };
  const report = await reportOf(config, samples("go"));
  expect(report.isComplete).toBe(false);
});

it("has only plain fields, so a copy or its JSON has them all", async () => {
  const report = await reportOf({ on: { go: {} } }, samples("go"));
  const empty = { deadEndPaths: {}, unknownTargets: [], unknownEvents: [], withoutStandIn: [], isComplete: true };
  expect(JSON.parse(JSON.stringify(report))).toMatchObject({ ...NO_GAPS, ...empty });
});

it("is complete for a machine without a context", async () => {
  const states = { a: { on: { go: "b" } }, b: { on: { go: "a" } } };
  expect((await reportOf({ initial: "a", states }, samples("go"))).isComplete).toBe(true);
});

describe("an event for a child that never exists", () => {
  const config = {
    on: { go: { actions: [sendToNode("valve", { type: "open" }), sendToNode("vlave.seal", { type: "open" })] } },
  };

  it("is named in the report of the failure", async () => {
    const test = reportOf(config, samples("go"), { children: [{ id: "valve" }] });
    await expect(test).rejects.toMatchObject({ report: { unknownTargets: ["a.b.vlave"] } });
  });

  it("is named for a node whose children all join by themselves", async () => {
    const report = await reportOf(config, samples("go"));
    expect(report.unknownTargets).toEqual(["a.b.valve", "a.b.vlave"]);
  });
});

it("names a real promise that may have caused a gap", async () => {
  const states = {
    a: { invoke: { id: "read", src: fromPromise(() => new Promise(() => {})), onDone: "b" } },
    b: { type: "final" },
  };
  expect(await reportOf({ initial: "a", states })).toMatchObject({
    deadEnds: ["a"],
    withoutStandIn: ["read"],
  });
});

it("names the parallel regions that exceed maxStates", async () => {
  const toggle = (type: string) => ({
    initial: "off",
    states: { off: { on: { [type]: "on" } }, on: { on: { [type]: "off" } } },
  });
  const config = { type: "parallel", states: { fan: toggle("f"), lamp: toggle("l"), pump: toggle("p") } };
  const testing = reportOf(config, { ...samples("f", "l", "p"), maxStates: 8 });
  await expect(testing).rejects.toThrow(/the parallel regions fan \(2 states\), lamp \(2 states\).* multiply them/);
});

it.for<[string, object]>([
  ["a missing sample", { a: { on: { go: "b", rare: "b" } }, b: { on: { go: "a" } } }],
  ["a last state", { a: { on: { go: "b" } }, b: {} }],
])("names a real callback beside %s", async ([, states]) => {
  const invoke = { id: "socket", src: fromCallback(() => {}) };
  const report = await reportOf({ invoke, initial: "a", states }, samples("go"));
  expect(report.withoutStandIn).toEqual(["socket"]);
});

it.for<[string, object, object]>([
  ["a callback whose event a dead end awaits", fromCallback(() => {}), { on: { opened: "b" } }],
  ["a promise that always times out", fromPromise(() => new Promise(() => {})), { after: { 900: "b" } }],
])("shows %s", async ([, src, exits]) => {
  const states = { a: { invoke: { id: "open", src, onDone: "b" }, ...exits }, b: { type: "final" } };
  expect((await reportOf({ initial: "a", states })).withoutStandIn).toEqual(["open"]);
});

it("takes no further steps for a guard whose event has no sample", async () => {
  const count = assign({ count: ({ context }) => context.count + 1 });
  const stepsWith = async (rare: object): Promise<number> => {
    let steps = 0;
    const config = { context: { count: 0 }, on: { go: { actions: count }, rare: { ...rare, actions: count } } };
    await reportOf(config, { ...samples("go"), check: () => void steps++ });
    return steps;
  };
  expect(await stepsWith({ guard: () => true })).toBe(await stepsWith({}));
});
