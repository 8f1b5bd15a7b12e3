/** `testNode` with `races`: what it finds, what it must not report, and what its failures show. */
import assert from "node:assert/strict";
import { describe, expect, it } from "vitest";
import {
  type AnyEventObject,
  assign,
  createMachine,
  fromCallback,
  fromPromise,
  sendParent,
  setup,
  spawnChild,
} from "xstate";
import { callTree, createNode, nodeChildren, nodeDocument, sendToNode } from "../../src/index.js";
import { type Here, testNode } from "../../src/testing/index.js";
import { sample } from "../support/sample.js";
import { failureOf, tree } from "./generated-kit.js";

type Check = NonNullable<NonNullable<Parameters<typeof testNode>[1]>["check"]>;

const RACES = { subtree: true, races: true };
const SEEDS = sample([1, 2, 3, 4, 5, 6, 7, 8, 9, 10], 3);

describe("an answer that crosses a repeated request", () => {
  const desk = createMachine({
    initial: "idle",
    states: {
      idle: { on: { order: "asking" } },
      asking: {
        entry: sendToNode("ledger", { type: "book" }),
        on: { booked: "served" },
        after: { 2_000: { target: "asking", reenter: true } },
      },
      served: {},
    },
  });

  function run(isFixed: boolean, more: object, isListed = false) {
    let bookings = 0;
    const answer = sendParent({ type: "booked" });
    const again = { guard: () => isFixed && bookings > 0, actions: answer };
    const ledger = createMachine({ on: { book: [again, { actions: [() => void bookings++, answer] }] } });
    const listed = {
      machineOptions: { children: () => [{ id: "ledger" }] },
      supervision: { template: { machine: ledger } },
    };
    const create = (here: Here) => {
      bookings = 0;
      return tree({ machine: desk, ...(isListed ? listed : { children: [{ id: "ledger", machine: ledger }] }) })(here);
    };
    const check = () => assert.ok(bookings <= 1, "booked twice");
    return testNode(create, { subtree: true, events: [{ type: "order" }], check, maxSteps: 200, ...more });
  }

  it.each([false, true])("is found and replayed, with its arrivals (listed: %s)", async (isListed) => {
    const failure = await failureOf(run(false, RACES, isListed));
    expect(failure).toContain("booked twice");
    expect(failure).toMatch(/after 2 s[^]*top\.ledger gets book [^]*top\.ledger gets book /);
    expect(await failureOf(run(false, { ...RACES, replay: failure }, isListed))).toBe(failure);
  });

  it("is shown without a needless timer, although that changes which events arrive together", async () => {
    expect((await failureOf(run(false, RACES))).match(/after 2 s/g)).toHaveLength(1);
  });

  it("passes without races, where its handler is untaken", async () => {
    expect(await failureOf(run(false, {}))).toBe("");
    expect((await run(true, {})).untaken).toHaveLength(2);
  });

  it("passes once it is fixed, and takes every transition", async () => {
    expect((await run(true, RACES)).untaken).toEqual([]);
  });
});

describe("a crash", () => {
  const line = (number: number) => sendToNode("copy", { type: "line", number });
  const states = {
    empty: { on: { write: "one" } },
    one: { entry: line(1), on: { write: "two" } },
    two: { entry: line(2) },
  };
  const source = createMachine({ initial: "empty", states });

  function copying(check: (file: number[], situation: Parameters<Check>[1]) => void, more = {}) {
    let file: number[] = [];
    const copy = createMachine({ on: { line: { actions: ({ event }) => void file.push(event["number"]) } } });
    const create = (here: Here) => {
      file = [];
      return tree({ machine: source, children: [{ id: "copy", machine: copy }], ...more })(here);
    };
    return testNode(create, { ...RACES, events: [{ type: "write" }], check: (_, situation) => check(file, situation) });
  }

  it("may lose the events on their way, and the failure shows which", async () => {
    const failure = await failureOf(copying((file) => assert.notEqual(file[0], 2)));
    expect(failure).toMatch(/top\.copy crashes, which loses line { number: 1 } for top\.copy/);
    expect(failure).toMatch(/\d\. top\.copy restarts →/);
  });

  it("never repeats or reorders an event, and the search ends", async () => {
    const report = await copying((file) =>
      assert.deepEqual(
        file,
        [...new Set(file)].toSorted((a, b) => a - b),
      ),
    );
    expect(report.isComplete).toBe(true);
  });

  it("is unsettled until the restart, also if the parent stays SYNCHRONIZED", async () => {
    const seen = new Set<string>();
    const note: Parameters<typeof copying>[0] = (_, { views, isSettled, hasStopped, before }): void => {
      if (!hasStopped && before) seen.add(`${isSettled} ${views["top.copy"]?.status === "active"}`);
    };
    await copying(note, { thresholds: { degraded: { count: 2 }, failed: { count: 3 } } });
    expect([...seen]).toEqual(expect.arrayContaining(["false false", "false true", "true true"]));
  });
});

describe("a protocol with many rounds", () => {
  const worker = createMachine({
    on: {
      ask: {
        actions: sendParent(({ event }: { event: AnyEventObject }) => ({ type: "answer", round: event["round"] })),
      },
    },
  });
  const asker = createMachine({
    context: { round: 0, answered: 0, answers: 0 },
    initial: "idle",
    states: {
      idle: { on: { next: { target: "asking", actions: assign({ round: ({ context }) => context.round + 1 }) } } },
      asking: {
        entry: sendToNode("worker", ({ context }) => ({ type: "ask", round: context.round })),
        after: { 1_000: "idle" },
        on: {
          answer: {
            target: "idle",
            actions: assign(({ context, event }) => ({ answered: event["round"], answers: context.answers + 1 })),
          },
        },
      },
    },
  });
  const create = tree({ machine: asker, children: [{ id: "worker", machine: worker }] });
  const check: Check = (_, { view: { context }, before }): void => {
    const isStale = context.answers !== before?.context.answers && context.answered !== context.round;
    assert.ok(!isStale || context.answers < 8, "a stale answer");
  };
  const options = { ...RACES, events: [{ type: "next" }], check, maxSteps: 300 };

  it("fails for a stale answer that does harm only after seven others, and replays that", async () => {
    const failure = await failureOf(testNode(create, options));
    expect(failure).toContain("a stale answer");
    expect(await failureOf(testNode(create, { ...options, replay: failure }))).toBe(failure);
  });

  it("takes the same steps each time, and stays within its budget", async () => {
    const seen: unknown[][] = [[], []];
    for (const contexts of seen) {
      const note: Check = (_, { view }) => contexts.push(view.context);
      expect((await testNode(create, { ...options, maxSteps: 60, check: note })).isComplete).toBe(false);
      expect(contexts.length).toBeLessThanOrEqual(4.5 * 60);
    }
    expect(seen[0]).toEqual(seen[1]);
  });
});

it("lets time pass between the steps of a single machine, which is always settled", async () => {
  const machine = createMachine({
    initial: "open",
    states: {
      open: {
        after: { 600_000: "expired" },
        initial: "choosing",
        states: {
          choosing: { on: { pay: "paying" } },
          paying: { entry: sendParent({ type: "paying" }), after: { 60_000: "#paid" } },
        },
      },
      paid: { id: "paid" },
      expired: {},
    },
  });
  const check: Check = (_, { view, before, isSettled }): void => {
    assert.ok(isSettled);
    assert.ok(view.value !== "expired" || JSON.stringify(before?.value) !== '{"open":"paying"}', "abandoned");
  };
  const create = (here: Here) => createNode({ path: "top.offer", machine, ...here });
  const options = { events: [{ type: "pay" }], check, maxSteps: 200 };
  expect(await failureOf(testNode(create, options))).toBe("");
  expect(await failureOf(testNode(create, { ...options, races: true }))).toMatch(/time passes[^]*abandoned/);
});

it.each(sample([1, 2, 3], 1))(
  "accepts documents, stand-ins, callTree, and children that finish or are unlisted (seed %i)",
  async (seed) => {
    const job = setup({ actors: { nodeDocument, work: fromPromise(async () => {}) } }).createMachine({
      initial: "working",
      invoke: { src: "nodeDocument" },
      states: {
        working: { invoke: { src: "work", onDone: "over" } },
        over: { type: "final", entry: sendParent({ type: "result" }) },
      },
    });
    const machine = setup({
      actors: { nodeChildren, nodeDocument, price: callTree("shop.top.prices", "price") },
    }).createMachine({
      context: { plan: 0 },
      invoke: [{ src: "nodeChildren" }, { src: "nodeDocument" }],
      on: { "node.document": { actions: assign({ plan: ({ event }) => event["document"] }) } },
      initial: "idle",
      states: {
        idle: { on: { go: "pricing" } },
        pricing: {
          entry: sendToNode("prices", { type: "note" }),
          invoke: { src: "price", onDone: "busy", onError: "idle" },
        },
        busy: {
          entry: sendToNode("job", { type: "hello" }),
          on: { cancel: "idle", "node.child": { guard: ({ event }) => event["status"] === "done", target: "idle" } },
        },
      },
    });
    const create = (here: Here) =>
      createNode({
        path: "shop.top",
        machine,
        children: [{ id: "prices" }],
        machineOptions: {
          children: ({ value }) => (value === "busy" ? [{ id: "job" }] : []),
          document: ({ context }) => context.plan,
        },
        supervision: { template: { machine: job } },
        ...here,
      });
    let unsettled = 0;
    const report = await testNode(create, {
      ...RACES,
      seed,
      maxSteps: 200,
      events: [{ type: "go" }, { type: "cancel" }],
      documents: [1],
      invocations: { work: [{ output: undefined }] },
      standIns: { prices: { commands: { price: () => 5 } } },
      check(node, { view, children, isSettled, hasStopped }) {
        unsettled += Number(!isSettled);
        if (isSettled && !hasStopped && node.state === "SYNCHRONIZED")
          assert.deepEqual(children.toSorted(), view.value === "busy" ? ["job", "prices"] : ["prices"]);
      },
    });
    expect([report.unreached, unsettled > 0]).toEqual([[], true]);
  },
);

it("fails no seed for an event that is repeated after a restart, without races", async () => {
  const fan = createMachine({ initial: "off", states: { off: { on: { run: "on" } }, on: {} } });
  const run = sendToNode("fan", { type: "run" });
  const on = {
    "node.child": { guard: ({ event }: { event: AnyEventObject }) => event["status"] === "down", actions: run },
  };
  const create = tree({
    machine: createMachine({ entry: run, invoke: { src: nodeChildren }, on }),
    children: [{ id: "fan", machine: fan }],
  });
  const check: Check = (node, { views, hasStopped }): void =>
    assert.ok(hasStopped || node.state !== "SYNCHRONIZED" || views["top.fan"]?.value === "on");
  for (const seed of SEEDS) expect(await failureOf(testNode(create, { subtree: true, seed, check }))).toBe("");
});

it("fails no seed for an event that is repeated for a listed child, without subtree", async () => {
  const fan = createMachine({ on: { run: { actions: sendParent({ type: "ack" }) } } });
  const run = sendToNode("fan", { type: "run" });
  const isDown = ({ event }: { event: AnyEventObject }): boolean => event["status"] === "down";
  const machine = createMachine({
    entry: run,
    invoke: { src: nodeChildren },
    initial: "waiting",
    states: { waiting: { on: { ack: "acknowledged" } }, acknowledged: {} },
    on: { "node.child": { guard: isDown, target: ".waiting", actions: run } },
  });
  const listed = { machineOptions: { children: () => [{ id: "fan" }] }, supervision: { template: { machine: fan } } };
  const check: Check = (node, { view, hasStopped }): void =>
    assert.ok(hasStopped || node.state !== "SYNCHRONIZED" || view.value === "acknowledged");
  for (const seed of SEEDS) expect(await failureOf(testNode(tree({ machine, ...listed }), { seed, check }))).toBe("");
});

it("does not prolong a step for an event to a child that has finished, without races", async () => {
  const warmUp = createMachine({ initial: "over", states: { over: { type: "final" } } });
  const create = (here: Here) => {
    let offeredAtMs = 0;
    const entry = [() => void (offeredAtMs = here.clock.now()), sendToNode("warm", { type: "asked" })];
    const accept = { guard: () => here.clock.now() - offeredAtMs < 800, target: "sold" };
    const states = { idle: { on: { ask: "offered" } }, offered: { entry, on: { accept } }, sold: {} };
    const machine = createMachine({ initial: "idle", states } as never);
    return createNode({ path: "top", ...here, machine, children: [{ id: "warm", machine: warmUp }] });
  };
  const report = await testNode(create, { subtree: true, events: [{ type: "ask" }, { type: "accept" }] });
  expect(report.unreached).toEqual([]);
});

it("crashes a descendant with every context before it says that it is complete", async () => {
  const worker = createMachine({ on: { job: {} } });
  const machine = setup({
    types: { context: {} as { attempts: number } },
    actors: { nodeChildren },
    actions: { count: assign({ attempts: ({ context }) => context.attempts + 1 }) },
  }).createMachine({
    context: { attempts: 0 },
    invoke: { src: "nodeChildren" },
    on: {
      failed: { guard: ({ context }) => context.attempts < 3, actions: "count" },
      "node.child": { guard: ({ event }) => event["status"] === "down", actions: "count" },
    },
  });
  const check: Check = (node, { view }): void =>
    assert.ok(view.context.attempts <= 3 || node.state !== "SYNCHRONIZED", "a fourth");
  const test = testNode(tree({ machine, children: [{ id: "worker", machine: worker }] }), {
    subtree: true,
    events: [{ type: "failed" }],
    check,
  });
  expect(await failureOf(test)).toContain("a fourth");
});

it("names an actor without an id once", async () => {
  const states = { waiting: { entry: spawnChild(fromCallback(() => {})), on: { never: "end" } }, end: {} };
  const report = await testNode(tree({ machine: createMachine({ initial: "waiting", states }) }), { maxSteps: 100 });
  expect(report.withoutStandIn).toEqual(["(spawned without an id)"]);
});
