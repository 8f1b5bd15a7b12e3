/** `testNode` grants the locks of `holdLock`, and takes them away. */
import assert from "node:assert/strict";
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, createMachine, fromPromise, setup } from "xstate";
import { liveKind } from "../../src/app.js";
import { holdLock, type LockEvent } from "../../src/services.js";
import { testNode } from "../../src/testing/index.js";
import { failureOf, RACES, tree } from "./generated-kit.js";

type Options = NonNullable<Parameters<typeof testNode>[1]>;

const invocations = { build: [{ output: null }] };

/** After a loss it goes to `afterLoss`, or without that stays where it is. */
function job(afterLoss?: "resting" | "stuck"): AnyStateMachine {
  return setup({
    types: { events: {} as LockEvent },
    actors: { holdLock, build: fromPromise(async () => null) },
  }).createMachine({
    id: "job",
    initial: "working",
    states: {
      working: {
        invoke: { src: "holdLock", input: "deploy" },
        on: afterLoss === undefined ? {} : { "lock.lost": afterLoss },
        initial: "locking",
        states: {
          locking: { on: { "lock.held": "running" } },
          running: { invoke: { src: "build", onDone: "#job.built" } },
        },
      },
      resting: { after: { 1_000: "working" } },
      stuck: {},
      built: {},
    },
  });
}

function two(machine: AnyStateMachine) {
  return tree({ machine: createMachine({}), children: ["a", "b"].map((id) => ({ id, machine })) });
}

const valuesOf = (views: object): string[] => Object.values(views).map(({ value }) => JSON.stringify(value));

const oneAtATime: Options = {
  invocations,
  check: (_, { views }) => assert.ok(valuesOf(views).filter((value) => value.includes("running")).length <= 1),
  eventually: (_, { views }) => valuesOf(views).filter((value) => value.includes("built")).length === 2,
};

describe.each([
  ["without races", { subtree: true, maxSteps: 150 }],
  ["with races", RACES],
])("%s", (_, options) => {
  it("grants a lock to one machine at a time, and to each in the end", async () => {
    expect(await failureOf(testNode(two(job("resting")), { ...options, ...oneAtATime }))).toBe("");
  });

  it("finds a machine that is stuck after a loss, and replays that path", async () => {
    const message = await failureOf(testNode(two(job("stuck")), { ...options, ...oneAtATime }));
    expect(message).toMatch(/\d\. (top\.[ab]) loses the lock "deploy" → \1: stuck/);
    expect(message).toContain("eventually never holds");
    const replayed = await failureOf(testNode(two(job("stuck")), { ...options, ...oneAtATime, replay: message }));
    expect(replayed).toContain("eventually never holds");
  });
});

it("grants a lock in the order of the requests, with rising tokens", async () => {
  const grants = new Set<string>();
  let order: string[] = [];
  const taker = (name: string) =>
    createMachine({
      initial: "holding",
      states: {
        holding: {
          invoke: { src: holdLock, input: "deploy" },
          on: { "lock.held": { target: "over", actions: ({ event }) => order.push(name + event["token"]) } },
        },
        over: {},
      },
    });
  const machine = createMachine({
    entry: () => (order = []),
    invoke: ["a", "b", "c"].map((id) => ({ src: taker(id) })),
  });
  await testNode(tree({ machine }), { check: () => grants.add(order.join()) });
  expect([...grants]).toEqual(["a1,b2,c3"]);
});

it("fails a machine that ignores lock.lost", async () => {
  const message = await failureOf(testNode(tree({ machine: job() }), { invocations }));
  expect(message).toContain('top loses the lock "deploy"');
  expect(message).toContain("testNode has ended its lease");
});

it("takes the lock of a live actor", async () => {
  const actors = [{ kind: liveKind("job", job()), id: "a" }];
  const test = testNode(tree({ machine: createMachine({}) }), { subtree: true, maxSteps: 50, actors, invocations });
  expect(await failureOf(test)).toContain('job/a loses the lock "deploy"');
});

it("searches the grants and losses of a lock in the model", async () => {
  const { model } = await testNode(two(job("resting")), { ...RACES, ...oneAtATime, maxSteps: 50, outside: {} });
  expect(model).toMatchObject({ isComplete: true, gaps: [] });
});

it("leaves the model incomplete where a machine's end passes its lock on", async () => {
  const working = { invoke: { src: holdLock, input: "deploy" }, on: { "lock.held": "over", "lock.lost": "over" } };
  const machine = createMachine({ initial: "working", states: { working, over: { type: "final" } } });
  const { model } = await testNode(two(machine), { ...RACES, maxSteps: 5, outside: {} });
  expect(model).toMatchObject({ isComplete: false, gaps: ["a lock is granted in a step in which a machine ends"] });
});

it("passes a tree whose real promises read their signal and never settle", async () => {
  const machine = createMachine({ invoke: { src: fromPromise(({ signal }) => new Promise(() => void signal)) } });
  const listing = { machineOptions: { children: () => [{ id: "a" }] }, supervision: { template: { machine } } };
  expect(await failureOf(testNode(tree({ machine, ...listing })))).toBe("");
});
