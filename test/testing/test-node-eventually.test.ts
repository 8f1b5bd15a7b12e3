/** `testNode` with `eventually`: which trees it calls stuck, which it must not, and what its failures show. */
import { describe, expect, it } from "vitest";
import { createMachine, fromCallback, fromPromise, sendParent, setup } from "xstate";
import { sendToNode } from "../../src/index.js";
import { testNode } from "../../src/testing/index.js";
import { failureOf, RACES, tree } from "./generated-kit.js";

const DAY_MS = 86_400_000;
const events = [{ type: "order" }];
const isNotAsking = (_node: unknown, { view }: { view: { value: unknown } }) =>
  !JSON.stringify(view.value).includes("asking");

const retry = { after: { 2_000: { target: "trying", reenter: true } } };
function desk(asking: object = {}) {
  const trying = { entry: sendToNode("ledger", { type: "book" }), ...retry };
  const states = {
    idle: { on: { order: "asking" } },
    asking: { initial: "trying", states: { trying }, on: { booked: "served" }, ...asking },
    served: {},
  };
  return { initial: "idle", states };
}

const answer = { actions: sendParent({ type: "booked" }) };
const answersOnce = createMachine({
  initial: "open",
  states: { open: { on: { book: { ...answer, target: "closed" } } }, closed: { on: { book: {} } } },
});
const neverAnswers = createMachine({ on: { book: {} } });

function testDesk(config: object, ledger: object, more: object = {}) {
  const create = tree({ machine: createMachine(config as never), children: [{ id: "ledger", machine: ledger }] });
  return testNode(create, { ...RACES, events, eventually: isNotAsking, ...more });
}

describe("a request that is repeated for ever", () => {
  const crashing = createMachine({
    initial: "open",
    states: { open: { on: { book: "slow" } }, slow: { after: { 1_000: { ...answer, target: "open" } } } },
  });

  it("fails with its path and its loop, and replays", async () => {
    const failure = await failureOf(testDesk(desk(), neverAnswers));
    expect(failure).toMatch(/send order → asking.trying\n.*no more samples or faults/s);
    expect(failure).toMatch(/then again and again:\n.*after 2 s/s);
    expect(failure).toContain("eventually never holds: the tree repeats these steps for ever");
    expect(failure).not.toMatch(/→\s*$/m);
    expect(await failureOf(testDesk(desk(), neverAnswers, { replay: failure }))).toBe(failure);
  });

  it("passes without the option", async () => {
    expect(await failureOf(testDesk(desk(), neverAnswers, { eventually: undefined }))).toBe("");
  });

  it("passes if a repetition gets the answer that a crash has lost", async () => {
    expect(await failureOf(testDesk(desk(), crashing))).toBe("");
  });

  it("passes if it ends at a deadline a day later", async () => {
    expect(await failureOf(testDesk(desk({ after: { [DAY_MS]: "idle" } }), neverAnswers))).toBe("");
  });
});

describe("beside a timer that ticks each second", () => {
  const clock = { initial: "on", states: { on: { after: { 1_000: { target: "on", reenter: true } } } } };
  const ticking = (config: object) => ({ type: "parallel", states: { clock, desk: config } });

  it("a distant deadline still ends the retries", async () => {
    expect(await failureOf(testDesk(ticking(desk({ after: { [DAY_MS]: "idle" } })), neverAnswers))).toBe("");
  });

  it("endless retries still fail", async () => {
    expect(await failureOf(testDesk(ticking(desk()), neverAnswers))).toContain("eventually never holds");
  });
});

it("finds a wait for an answer that only a race loses", async () => {
  const asking = { entry: sendToNode("ledger", { type: "book" }), on: { booked: "served" } };
  const once = { initial: "idle", states: { idle: { on: { order: "asking" } }, asking, served: {} } };
  expect(await failureOf(testDesk(once, answersOnce, { races: false }))).toBe("");
  const failure = await failureOf(testDesk(once, answersOnce));
  expect(failure).toMatch(/top.ledger crashes.*the tree waits for ever\nThe last states are top: asking/s);
});

describe("with stand-ins", () => {
  const machine = setup({ actors: { ask: fromPromise(async () => {}), socket: fromCallback(() => {}) } }).createMachine(
    {
      initial: "idle",
      states: {
        idle: { on: { order: "asking", listen: "askingSocket" } },
        asking: { invoke: { src: "ask", onDone: "idle", onError: { target: "asking", reenter: true } } },
        askingSocket: { invoke: { src: "socket" }, on: { data: "idle" } },
      },
    },
  );
  const run = (options: object) => failureOf(testNode(tree({ machine }), { eventually: isNotAsking, ...options }));
  const fails = { error: new Error("no") };

  it("lets a promise succeed in the end, unless it can only fail", async () => {
    expect(await run({ events, invocations: { ask: [fails, { output: 1 }] } })).toBe("");
    expect(await run({ events, invocations: { ask: [fails] } })).toContain("repeats these steps for ever");
  });

  it("names the actor whose events have stopped", async () => {
    const invocations = { socket: [{ event: { type: "data" } }] };
    expect(await run({ events: [{ type: "listen" }], invocations })).toContain("send no more events: socket");
  });
});

it("rejects a condition that is no function, and explains one that throws", async () => {
  expect(await failureOf(testDesk(desk(), neverAnswers, { eventually: true }))).toMatch(
    /eventually must be a function/,
  );
  const eventually = () => expect.fail("not yet");
  expect(await failureOf(testDesk(desk(), neverAnswers, { eventually }))).toContain("must return true or false");
});
