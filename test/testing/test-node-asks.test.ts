/** `testNode` runs asks between nodes and actors, and shows them as questions and answers. */
import assert from "node:assert/strict";
import { describe, expect, it } from "vitest";
import { type AnyEventObject, type AnyStateMachine, assign, createMachine, setup } from "xstate";
import { actorKind, liveKind } from "../../src/app.js";
import { ask, reply, sendToNode } from "../../src/index.js";
import { testNode } from "../../src/testing/index.js";
import { IS_WHOLE, sized } from "../support/sample.js";
import { failureOf, RACES, tree } from "./generated-kit.js";

type Options = NonNullable<Parameters<typeof testNode>[1]>;
type Sort = "node" | "durable" | "live";

const events = [{ type: "order" }];
const booked = reply(({ event }: { event: AnyEventObject }) => event["replyTo"], "booked");

function desk(to: string, { id = undefined as string | undefined, type = "book", onError = "resting" } = {}) {
  const input = { ...(id && { id }), event: { type }, timeoutMs: 2_000 };
  return setup({ actors: { book: ask(to) } }).createMachine({
    initial: "idle",
    states: {
      idle: { on: { order: "asking" } },
      asking: { invoke: { src: "book", input, onDone: "served", onError } },
      ...(onError === "resting" ? { resting: { after: { 500: "asking" } } } : { [onError]: {} }),
      served: {},
    },
  } as never) as unknown as AnyStateMachine;
}

function ledger({ countsOnce = true } = {}): AnyStateMachine {
  const count = assign(({ context }) => ({ count: countsOnce ? 1 : context["count"] + 1 }));
  return createMachine({ context: { count: 0 }, on: { book: { actions: [count, booked] } } } as never);
}

/** It keeps each question's `replyTo` for a while. */
const slowLedger: AnyStateMachine = createMachine({
  context: { waiting: null },
  initial: "idle",
  on: { book: { target: ".busy", actions: assign({ waiting: ({ event }) => event["replyTo"] }) } },
  states: {
    idle: {},
    busy: { after: { 3_000: { target: "idle", actions: reply(({ context }) => context["waiting"], "booked") } } },
  },
} as never);

function testDesk(sort: Sort, receiver: AnyStateMachine, asking: Parameters<typeof desk>[1], options: Options) {
  if (sort === "node") {
    const create = tree({ machine: desk("ledger", asking), children: [{ id: "ledger", machine: receiver }] });
    return testNode(create, { events, ...options });
  }
  const kind = sort === "durable" ? actorKind("ledger", receiver) : liveKind("ledger", receiver);
  const create = tree({ machine: desk("ledger", { ...asking, id: "1" }) });
  return testNode(create, { events, actors: [{ kind, id: "1" }], ...options });
}

const bookedOnce: Options["check"] = (_node, { views }) =>
  assert.ok(((views["top.ledger"] ?? views["ledger/1"])?.context.count ?? 0) <= 1, "booked twice");
const eventually: Options["eventually"] = (_node, { view }) => view.value === "idle" || view.value === "served";

describe.each(["node", "durable", "live"] as const)("an ask of a %s", (sort) => {
  const searches = sized({ sample: [sort === "node" ? {} : { outside: {} }], whole: [{}, { outside: {} }] });

  it.each(searches)("books twice after a timeout, on a path that replays: %o", async (more) => {
    const options = { ...RACES, ...more, check: bookedOnce };
    const test = (replay?: string) =>
      failureOf(testDesk(sort, ledger({ countsOnce: false }), {}, { ...options, ...(replay && { replay }) }));
    const failure = await test();
    expect(failure).toMatch(/the question book times out.*gets the (abandoned )?question book.*booked twice/s);
    expect(failure).not.toMatch(/xstate|ask:/);
    expect(await test(failure)).toBe(failure);
  });

  it.runIf(IS_WHOLE || sort === "durable")("stalls if the asker gives up after one failure", async () => {
    const failure = await failureOf(testDesk(sort, ledger(), { onError: "stuck" }, { ...RACES, eventually }));
    expect(failure).toContain("eventually never holds");
    expect(failure).not.toMatch(/xstate|ask:/);
  });

  it("passes once the receiver recognizes a repeat", async () => {
    // A live actor is gone for ever after a crash of its host.
    const options = { ...RACES, maxSteps: 50, check: bookedOnce, outside: {}, ...(sort !== "live" && { eventually }) };
    const report = await testDesk(sort, ledger(), {}, options);
    expect(report).toMatchObject({ unreached: [], untaken: [], unknownEvents: [], unknownTargets: [] });
    expect(report.model).toMatchObject({ gaps: [], unrepeated: 0 });
  });

  it("fails the test if it is misspelt", async () => {
    const test = testDesk(sort, ledger(), { type: "boook" }, { subtree: true, maxSteps: 20 });
    expect(await failureOf(test)).toMatch(/boook.*Correct the event's type/s);
  });
});

it.each(["durable", "live"])("runs a %s actor's ask of a node", async (sort) => {
  const asker = setup({ actors: { book: ask("top") } }).createMachine({
    initial: "asking",
    states: { asking: { invoke: { src: "book", input: { event: { type: "book" } }, onDone: "served" } }, served: {} },
  });
  const actors = [{ kind: sort === "live" ? liveKind("desk", asker) : actorKind("desk", asker), id: "1" }];
  const check: Options["check"] = (_node, { views }) => assert.notEqual(views["desk/1"]?.value, "served");
  const failure = await failureOf(testNode(tree({ machine: ledger() }), { ...RACES, actors, check }));
  expect(failure).toContain("desk/1 gets the answer 'booked' to the question book from top");
});

it("returns to known states although each replyTo is new", async () => {
  const report = await testDesk("node", slowLedger, {}, { subtree: true, maxSteps: 400 });
  expect(report).toMatchObject({ isComplete: true, unreached: ["served"] });
});

it("ends the search of the model once it has tried every order", async () => {
  const { model } = await testDesk("live", slowLedger, { onError: "stuck" }, { ...RACES, maxSteps: 20, outside: {} });
  expect(model).toMatchObject({ isComplete: true, gaps: [] });
});

it("leaves the model incomplete for a question to a node that has finished", async () => {
  const finished = createMachine({ initial: "over", states: { over: { type: "final" } } });
  const { model } = await testDesk("node", finished, {}, { ...RACES, maxSteps: 5, outside: {} });
  expect(model).toMatchObject({ isComplete: false, gaps: ["top.ledger is asked while it does not run"] });
});

it("shows the loop of an ask that always times out", async () => {
  const failure = await failureOf(testDesk("node", slowLedger, {}, { subtree: true, eventually }));
  expect(failure).toMatch(/again and again:.*the question book times out/s);
});

it.each([
  ["a stand-in child", { machine: desk("ledger"), children: [{ id: "ledger", machine: ledger() }] }],
  ["a node outside the subtree", { path: "top.desk", machine: desk("..") }],
  ["an unlisted kind", { machine: desk("ledger", { id: "1" }) }],
])("names an ask of %s, until it has a stand-in", async (_receiver, node) => {
  const report = await testNode(tree(node), { events });
  expect(report).toMatchObject({ unreached: ["served"], withoutStandIn: ["book"], isComplete: false });
  const invocations = { book: [{ output: "booked" }, { error: new Error("no") }] };
  expect(await testNode(tree(node), { events, invocations })).toMatchObject({ unreached: [], withoutStandIn: [] });
});

it("fails the test for an unknown target", async () => {
  const create = tree({ machine: desk("legder"), children: [{ id: "ledger", machine: ledger() }] });
  const failure = await failureOf(testNode(create, { events, subtree: true, maxSteps: 20 }));
  expect(failure).toContain("top sent book to top.legder, which has existed on no path");
});

it.each([{}, { ...RACES, maxSteps: 20, outside: {} }])("lists the reply to a sample in sent: %o", async (more) => {
  const answers = [{ to: "caller", event: { type: "xstate.reply", answer: "booked" } }];
  const check: Options["check"] = (_node, { event, sent }) => assert.deepEqual(sent, event ? answers : []);
  const options = { ...more, events: [{ type: "book", replyTo: "caller" }], check };
  const report = await testNode(tree({ machine: ledger() }), options);
  expect(report.untaken).toEqual([]);
  expect(report.model?.unrepeated ?? 0).toBe(0);
});

it("settles after a reply to a listed child that its parent's restart has forgotten", async () => {
  const input = { id: "1", event: { type: "book" }, timeoutMs: 2_000 };
  const job = createMachine({ invoke: { src: ask("ledger"), input, onError: {} } } as never);
  const runner = {
    id: "runner",
    machine: createMachine({ initial: "idle", states: { idle: { on: { run: "busy" } }, busy: {} } }),
    machineOptions: { children: ({ value }: { value: string }) => (value === "busy" ? [{ id: "job" }] : []) },
    supervision: { template: { machine: job } },
  };
  const machine = createMachine({ on: { order: { actions: sendToNode("runner", { type: "run" }) } } });
  const actors = [{ kind: actorKind("ledger", ledger()), id: "1" }];
  const test = testNode(tree({ machine, children: [runner] }), { ...RACES, events, actors, eventually: () => true });
  expect(await failureOf(test)).toBe("");
});
