/** `testNode` with `outside`: what its model finds, that only real nodes fail a test, and what the report admits. */
import assert from "node:assert/strict";
import { describe, expect, it } from "vitest";
import { assign, createMachine, fromPromise, sendParent } from "xstate";
import { z } from "zod";
import { actorKind, sendToActor } from "../../src/app.js";
import { sendToNode } from "../../src/index.js";
import { type Here, type MachineSituation, testNode } from "../../src/testing/index.js";
import { restoreOutside, saveOutside } from "../../src/testing/machine-nodes/model/value-text.js";
import { failureOf, RACES, tree } from "./generated-kit.js";

const DIGITS = [1, 2, 3].map((digit) => ({ type: "digit", digit }));
const CODE = "3121323";
const append = assign(({ context, event }) => ({ typed: (context["typed"] + event["digit"]).slice(-CODE.length) }));
const keypad = createMachine({ context: { typed: "" }, on: { digit: { actions: append } } } as never);
const isShut = (_node: unknown, { view }: { view: { context: unknown } }) =>
  assert.notEqual((view.context as { typed: string }).typed, CODE, "opened");

describe("a bug that needs seven exact samples", () => {
  const options = { ...RACES, maxSteps: 40, events: DIGITS, check: isShut };

  it("is found by the model, and its path replays on real nodes", async () => {
    expect(await failureOf(testNode(tree({ machine: keypad }), options))).toBe("");
    const failure = await failureOf(testNode(tree({ machine: keypad }), { ...options, outside: {} }));
    expect(failure).toContain("opened");
    const replayed = testNode(tree({ machine: keypad }), { ...options, outside: {}, replay: failure });
    expect(await failureOf(replayed)).toBe(failure);
  });

  it("is found by the model if it is a misspelt event", async () => {
    const isOpen = ({ context }: { context: { typed: string } }) => context.typed === CODE;
    const open = { guard: isOpen, target: "open", actions: sendToNode("door", { type: "unlcok" }) };
    const states = { shut: { on: { digit: { actions: append } }, always: open }, open: {} };
    const machine = createMachine({ context: { typed: "" }, initial: "shut", states } as never);
    const create = tree({ machine, children: [{ id: "door", machine: createMachine({ on: { unlock: {} } }) }] });
    const test = testNode(create, { ...RACES, maxSteps: 300, events: DIGITS, outside: {} });
    expect(await failureOf(test)).toContain("did you mean unlock?");
  });

  it("is found in a durable actor, behind a schema", async () => {
    const events = z.object({ type: z.literal("digit"), digit: z.number() });
    const safe = actorKind("safe", keypad, { events } as never);
    const machine = createMachine({ on: { digit: { actions: sendToActor("safe", "1", ({ event }) => event) } } });
    const check = (_node: unknown, { views }: MachineSituation) =>
      assert.doesNotMatch(String(views?.["safe/1"]?.context.typed), /312$/, "opened");
    const actors = [{ kind: safe, id: "1" }];
    const test = testNode(tree({ machine, machineOptions: { events } }), { ...options, actors, check, outside: {} });
    expect(await failureOf(test)).toContain("opened");
  });
});

describe("with state outside the machines", () => {
  function run(isNamed: boolean) {
    const world = { count: 0 };
    const book = () => void world.count++;
    const ledger = createMachine({ on: { book: { actions: [book, sendParent({ type: "booked" })] } } });
    const asking = { entry: sendToNode("ledger", { type: "book" }), on: { booked: "served" } };
    const machine = createMachine({
      initial: "idle",
      states: { idle: { on: { order: "asking" } }, asking, served: {} },
    });
    const create = (here: Here) => {
      world.count = 0;
      return tree({ machine, children: [{ id: "ledger", machine: ledger }] })(here);
    };
    const check = () => assert.ok(world.count <= 1, "booked twice");
    return testNode(create, {
      ...RACES,
      maxSteps: 30,
      events: [{ type: "order" }],
      check,
      outside: isNamed ? world : {},
    });
  }

  it("searches a correct tree completely", async () => {
    expect((await run(true)).model).toMatchObject({ isComplete: true, unrepeated: 0, gaps: [] });
  });

  it("raises no alarm if that state was not named, and counts the failures that did not repeat", async () => {
    const { model } = await run(false);
    expect(model?.unrepeated).toBeGreaterThan(0);
    expect(model?.isComplete).toBe(false);
  });

  it("restores objects in place", () => {
    const inner = { list: [1], set: new Set([1]), map: new Map([["a", { n: 1 }]]), date: new Date(1) };
    const world: Record<string, unknown> = { inner };
    const copy = structuredClone(world);
    const saved = saveOutside(world);
    inner.list.push(2);
    inner.set.clear();
    inner.map.set("b", { n: 2 });
    inner.date.setTime(2);
    world["inner"] = null;
    world["added"] = true;
    restoreOutside(saved);
    expect(world).toEqual(copy);
    expect(world["inner"]).toBe(inner);
  });
});

it.each([
  [{ invoke: { id: "load", src: fromPromise(async () => {}) } }, "load has no stand-in"],
  [{ invoke: { id: "part", src: createMachine({}) } }, "has the inner actor part"],
  [{ entry: async () => {} }, "has an async action"],
])("names what the model cannot imitate, and still runs the other searches: %#", async (config, gap) => {
  const report = await testNode(tree({ machine: createMachine(config) }), { ...RACES, maxSteps: 10, outside: {} });
  expect(report.model).toMatchObject({ states: 0, isComplete: false, gaps: [expect.stringContaining(gap)] });
  expect(report.paths).toBeGreaterThan(0);
});

describe("a state that grows or is large", () => {
  const events = [{ type: "note" }];

  it("is followed for at most 1,000 steps", async () => {
    const disk = { lines: [] as string[] };
    const machine = createMachine({ on: { note: { actions: () => void disk.lines.push("") } } });
    const create = (here: Here) => {
      disk.lines = [];
      return tree({ machine })(here);
    };
    const { model } = await testNode(create, { ...RACES, maxSteps: 20, events, outside: disk });
    expect(model).toMatchObject({ states: 1_000, depth: 1_000, isComplete: false });
  });

  it.each(["outside", "context"])("gets fewer steps if it is the %s", async (place) => {
    const large = { text: "x".repeat(20_000) };
    const count = assign(({ context }) => ({ count: context["count"] + 1 }));
    const context = { count: 0, ...(place === "context" && large) };
    const machine = createMachine({ context, on: { note: { actions: count } } } as never);
    const outside = place === "outside" ? large : {};
    const { model } = await testNode(tree({ machine }), { ...RACES, maxSteps: 5, events, outside });
    expect(model?.steps).toBeLessThan(70);
  });
});

it("gives the event loop turns while the model runs", async () => {
  let isModel = false;
  let hasHadTurn = false;
  const outside = () => {
    isModel = true;
    setImmediate(() => (hasHadTurn = isModel));
    return {};
  };
  const create = (here: Here) => {
    isModel = false;
    return tree({ machine: keypad })(here);
  };
  await testNode(create, { ...RACES, maxSteps: 20, events: DIGITS, outside });
  expect(hasHadTurn).toBe(true);
});

it("has no model in the report without the option", async () => {
  expect(await testNode(tree({ machine: keypad }), { ...RACES, maxSteps: 10 })).not.toHaveProperty("model");
});

it.each([
  [{ races: true, outside: {} }, "subtree must be true in a test with outside"],
  [{ subtree: true, outside: {} }, "races must be true in a test with outside"],
  [{ ...RACES, outside: 3 }, "outside must be an object"],
])("rejects wrong options: %#", async (options, message) => {
  expect(await failureOf(testNode(tree({ machine: keypad }), options as never))).toContain(message);
});
