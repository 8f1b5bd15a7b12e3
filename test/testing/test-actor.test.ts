import { EventEmitter, once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import {
  type AnyActorRef,
  type AnyStateMachine,
  assign,
  createMachine,
  fromCallback,
  fromPromise,
  raise,
  sendParent,
  sendTo,
  setup,
} from "xstate";
import { z } from "zod";
import { type ActorKind, actorKind, type ActorRetryOptions, sendToActor } from "../../src/actors.js";
import {
  actorPaths,
  ActorTestError,
  type ActorTestOptions,
  type ActorUnderTest,
  testActor,
} from "../../src/testing/index.js";

const DAY = 86_400_000;

function unreachable(): never {
  throw new Error("the real invocation ran");
}

const order = actorKind(
  "order",
  setup({
    types: {
      input: {} as { sku: string },
      context: {} as { sku: string; receipt: string | null },
      events: {} as { type: "pay"; cents: number } | { type: "return" },
    },
    actors: { charge: fromPromise<string, { cents: number }>(unreachable) },
  }).createMachine({
    context: ({ input }) => ({ sku: input.sku, receipt: null }),
    initial: "unpaid",
    states: {
      unpaid: {
        after: { 100: "expired" },
        on: { pay: { guard: ({ event }) => event.cents >= 500, target: "charging" } },
      },
      charging: {
        invoke: {
          src: "charge",
          input: { cents: 500 },
          onDone: { target: "paid", actions: assign({ receipt: ({ event }) => event.output }) },
          onError: "unpaid",
        },
      },
      paid: {
        entry: sendToActor("stock", "A1", { type: "take" }),
        after: { [30 * DAY]: "kept" },
        on: { return: "returned" },
      },
      returned: {},
      expired: { type: "final" },
      kept: { type: "final" },
    },
  }),
);

const ORDER_OPTIONS = {
  input: { sku: "A1" },
  events: [
    { type: "pay", cents: 1 },
    { type: "pay", cents: 500 },
  ],
  invocations: { charge: [{ output: "r-1" }, { error: new Error("declined") }] },
} as const;

function kindOf(config: Parameters<typeof createMachine>[0]): ActorKind {
  return actorKind("sample", createMachine(config) as AnyStateMachine);
}

async function failureOf(kind: ActorUnderTest, options: ActorTestOptions = {}): Promise<ActorTestError> {
  const error: unknown = await testActor(kind, options).catch((thrown: unknown) => thrown);
  expect.assert(error instanceof ActorTestError);
  return error;
}

/** The defect: the count of attempts is not in the context, so a new process begins again at 0. */
function forgetfulLock(): ActorKind {
  let attempts = 0;
  return kindOf({
    initial: "open",
    states: {
      open: {
        on: { wrongPin: [{ guard: () => attempts >= 2, target: "locked" }, { actions: () => void attempts++ }] },
      },
      locked: {},
    },
  });
}

describe("actorPaths", () => {
  it("takes every transition, with each sample, outcome and timer", () => {
    const paid = "create { sku: 'A1' } → send pay { cents: 500 } → charge resolves with 'r-1'";
    expect(actorPaths(order, ORDER_OPTIONS).map(({ description }) => description)).toEqual([
      "create { sku: 'A1' } → send pay { cents: 1 }",
      "create { sku: 'A1' } → wait 100 ms",
      "create { sku: 'A1' } → send pay { cents: 500 } → charge fails with { message: 'declined', name: 'Error' }",
      `${paid} → wait 30 d`,
    ]);
  });

  const counter = kindOf({
    context: { n: 0 },
    on: { up: { actions: assign({ n: ({ context }) => context["n"] + 1 }) } },
  });

  it("rejects a machine with too many states, and names the remedies", () => {
    expect(() => actorPaths(counter, { maxStates: 5 })).toThrow(
      /maxStates must be at least .* of sample, which has over 5, such as .*n: 5.*stopWhen, select or events/,
    );
  });

  it("is bounded by stopWhen, by select, and by events that depend on the state", () => {
    const descriptions = (options: ActorTestOptions): string[] =>
      actorPaths(counter, options).map((path) => path.description);
    const twice = ["create → send up → send up"];
    expect(descriptions({ stopWhen: ({ context }) => context.n === 2 })).toEqual(twice);
    expect(descriptions({ select: ({ n }) => n % 2 })).toEqual(twice);
    expect(descriptions({ events: ({ context }) => (context.n < 2 ? [{ type: "up" }] : []) })).toEqual(twice);
  });

  it.each<[object, RegExp]>([
    [{ invocations: {} }, /invocations\.charge must be a list of what this invocation may do/],
    [{ invocations: { charge: ["r-1"] } }, /invocations\.charge must be/],
    [{ events: [{ type: "xstate.init" }] }, /reserved for XState/],
    [{ events: [{ type: "pya" }] }, /no state handles "pya"/],
    [{ events: () => [{ type: "pya" }] }, /no state handles "pya"/],
    [{ faults: ["flood"] }, /faults must be/],
    [{ seed: -1 }, /seed must be/],
    [{ maxState: 1 }, /maxState/],
  ])("rejects %j", (options, message) => {
    expect(() => actorPaths(order, { ...ORDER_OPTIONS, ...options })).toThrow(message);
  });
});

describe("testActor", () => {
  it("passes a sound machine, fires a 30-day timer on time, and tells what was not reached", async () => {
    const ages: number[] = [];
    const report = await testActor(order, {
      ...ORDER_OPTIONS,
      check: ({ value, createdAtMs, updatedAtMs }) => {
        if (value === "kept") ages.push(updatedAtMs - createdAtMs);
      },
    });
    expect(report).toEqual({ paths: 4, states: 5, transitions: 6, unreached: ["returned"] });
    expect(ages).toEqual([30 * DAY]);
  });

  it("covers child machines, inline callbacks, delayed events and history", async () => {
    const child = createMachine({
      initial: "idle",
      states: {
        idle: { on: { go: "fetching" } },
        fetching: { invoke: { src: fromPromise(unreachable), onDone: "resting" } },
        resting: { after: { 1: { actions: sendParent({ type: "rested" }) } } },
      },
    });
    const machine = createMachine({
      context: ({ spawn }) => ({ helper: spawn("child") }),
      initial: "on",
      states: {
        on: {
          initial: "first",
          on: { rested: "off" },
          states: {
            first: {
              invoke: { id: "socket", src: fromCallback(unreachable) },
              on: {
                ping: {
                  target: "second",
                  actions: sendTo(({ context }) => context["helper"] as AnyActorRef, { type: "go" }),
                },
              },
            },
            second: {},
            last: { type: "history" },
          },
        },
        off: { entry: raise({ type: "back" }, { delay: 2_000 }), on: { back: "on.last" } },
      },
    });
    const invocations = { socket: [{ event: { type: "ping" } }], fetching: () => [{ output: undefined }] };
    const [path, ...others] = actorPaths(actorKind("family", machine.provide({ actors: { child } })), {
      events: [],
      invocations,
    });
    expect(others).toEqual([]);
    expect(path?.description).toBe("create → socket sends ping → fetching resolves → wait 1 ms → wait 2 s");
    await expect(path?.run()).resolves.toBeUndefined();
  });

  it("gives the model the output of the kind's schema", async () => {
    const machine = createMachine({
      context: { n: 0 },
      on: { set: { actions: assign({ n: ({ event }) => event["n"] }) } },
    });
    const kind = actorKind("number", machine, {
      events: z.object({ type: z.literal("set"), n: z.number().default(7) }),
    });
    expect(await testActor(kind, { faults: [] })).toMatchObject({ states: 2 });
    expect(() => actorPaths(kind, { events: [{ type: "set", n: "x" }] })).toThrow(/pass the kind's schema/);
  });

  it.each(["crash", "move"] as const)("finds state outside the context, which a %s loses", async (fault) => {
    const error = await failureOf(forgetfulLock, { faults: [fault], seed: 7 });
    expect(error.path).toEqual(["create", fault, "send wrongPin", fault, "send wrongPin", fault, "send wrongPin"]);
    expect(error.message).toMatch(/^actor kind sample fails with seed 7 on this path:\n {2}1\. create\n/);
    expect(error.message).toMatch(/expected: .*'locked'.*\nactual: .*'open'.*\nThe path passes without crashes/);
    await expect(testActor(forgetfulLock, { faults: [] })).resolves.toMatchObject({ unreached: [] });
  });

  it("has a crash and a move between any two steps, in an order that the seed replays", async () => {
    const pathOf = async (seed: number): Promise<readonly string[]> => (await failureOf(forgetfulLock, { seed })).path;
    const path = await pathOf(1);
    expect(path.join()).toMatch(/^create(?:,(?:crash,move|move,crash),send \w+){3}$/);
    expect(await pathOf(1)).toEqual(path);
    expect(await pathOf(2)).not.toEqual(path);
  });

  it("finds state that all actors of a process share", async () => {
    let next = 0;
    const kind = kindOf({ context: () => ({ number: next++ }), on: { touch: {} } });
    expect((await failureOf(kind)).reason).toMatch(/two runs of the same steps on plain XState differ/);
  });

  it("finds a context that cannot be stored", async () => {
    const kind = kindOf({ on: { keep: { actions: assign({ callback: () => Math.max }) } } });
    expect((await failureOf(kind)).reason).toMatch(/context\.callback/);
  });

  it("rejects a child that is spawned from inline logic, without running that logic", async () => {
    let runs = 0;
    const kind = kindOf({ context: ({ spawn }) => ({ job: spawn(fromPromise(async () => runs++)) }) });
    expect((await failureOf(kind)).reason).toMatch(/inline/);
    expect(runs).toBe(0);
  });

  it("fails a path on which an onError throws, or the machine loops", async () => {
    const onError = { actions: assign(unreachable) };
    const throwing = kindOf({ invoke: { id: "job", src: fromPromise(unreachable), onError } });
    const invocations = { job: [{ error: new Error("no route") }] };
    expect((await failureOf(throwing, { invocations })).reason).toMatch(/fails on plain XState: the real invocation/);
    const looping = kindOf({
      initial: "a",
      states: { a: { on: { go: "b" } }, b: { after: { 0: "c" } }, c: { after: { 0: "b" } } },
    });
    const bounded = actorKind("loop", looping.machine, { maxMicrosteps: 20 });
    expect((await failureOf(bounded)).reason).toMatch(/fails on plain XState: it takes over 20 transitions/);
  });

  it("fails a path on which an action rejects after the last step", async () => {
    const checked = new EventEmitter();
    const actions = async (): Promise<void> => {
      await once(checked, "sent");
      await sleep(5);
      throw new Error("no mail server");
    };
    const late = kindOf({ initial: "new", states: { new: { on: { go: { target: "sent", actions } } }, sent: {} } });
    const check: ActorTestOptions["check"] = ({ value }) => void checked.emit(value as string);
    expect((await failureOf(late, { check, faults: [] })).reason).toMatch(/an action failed.*no mail server/);
  });

  it("fails a path on which an action or the user's check throws", async () => {
    const throwing = kindOf({ on: { go: { actions: () => Promise.reject(new Error("no mail server")) } } });
    expect((await failureOf(throwing)).reason).toMatch(/an action failed.*no mail server/);
    const check: ActorTestOptions["check"] = ({ value }) => expect(value).not.toBe("expired");
    expect((await failureOf(order, { ...ORDER_OPTIONS, check, faults: [] })).path.at(-1)).toBe("wait 100 ms");
  });
});

describe("an invocation without onError", () => {
  const error = "down";
  const FAILS = "charge fails with 'down' (no onError)";
  const charge = { id: "charge", src: fromPromise(unreachable), onDone: "paid" };

  function paymentOf(charging: object, retry: ActorRetryOptions = { maxAttempts: 3 }): ActorKind {
    const states = { charging, paid: {}, expired: {} };
    return actorKind("payment", createMachine({ initial: "charging", states }) as AnyStateMachine, { retry });
  }

  /** Runs every path, and returns their descriptions. */
  async function runAll(kind: ActorKind, options: ActorTestOptions): Promise<readonly string[]> {
    const paths = actorPaths(kind, options);
    for (const { run } of paths) await run();
    return paths.map(({ description }) => description.replace("create → ", ""));
  }

  it("is retried with backoff, pauses the actor, and succeeds after resume", async () => {
    const pauses: unknown[] = [];
    const paths = await runAll(paymentOf({ invoke: charge }), {
      invocations: { charge: [{ output: undefined }, { error }] },
      check: ({ pause, createdAtMs }) => pause && pauses.push([pause.reason, pause.atMs - createdAtMs]),
    });
    expect(paths).toEqual([
      "charge resolves",
      `${FAILS} → wait 1 s → charge resolves`,
      `${FAILS} → wait 1 s → ${FAILS} → wait 2 s → charge resolves`,
      `${FAILS} → wait 1 s → ${FAILS} → wait 2 s → ${FAILS} → resume → charge resolves`,
    ]);
    expect(pauses).toEqual([["the invocation charge failed 3 times: down", 3_000]]);
  });

  it("is given up when a timer or an event leaves its state during the backoff", async () => {
    const kind = paymentOf({ invoke: charge, after: { 1_500: "expired" }, on: { cancel: "expired" } });
    const paths = await runAll(kind, { invocations: { charge: [{ error }] } });
    expect(paths).toContain(`${FAILS} → send cancel`);
    expect(paths).toContain(`${FAILS} → wait 1 s → ${FAILS} → wait 500 ms`);
  });

  it("takes its outcomes by attempt, and obeys retryAfterMs and isFinal", async () => {
    const outcomes = (_: never, attempt: number) => [
      { error: attempt < 2 ? { retryAfterMs: DAY } : { isFinal: true } },
    ];
    const [path] = await runAll(paymentOf({ invoke: charge }, {}), { invocations: { charge: outcomes } });
    expect(path).toMatch(/^charge fails[^→]*→ wait 1 d → charge fails[^→]*→ resume$/);
  });

  it("counts its attempts on after resume, so that it can fail until the pause and then succeed", async () => {
    const outcomes = (_: never, attempt: number) => [attempt <= 2 ? { error } : { output: undefined }];
    expect(
      await runAll(paymentOf({ invoke: charge }, { maxAttempts: 2 }), { invocations: { charge: outcomes } }),
    ).toEqual([`${FAILS} → wait 1 s → ${FAILS} → resume → charge resolves`]);
  });

  it("is retried in a child machine, unless the parent has onError", async () => {
    const src = createMachine({ invoke: { id: "charge", src: fromPromise(unreachable) } });
    const options = { invocations: { charge: [{ error }] } };
    expect(await runAll(paymentOf({ invoke: { src } }, { maxAttempts: 2 }), options)).toEqual([
      `${FAILS} → wait 1 s → ${FAILS} → resume`,
    ]);
    expect(await runAll(paymentOf({ invoke: { src, onError: "expired" } }), options)).toEqual([
      "charge fails with 'down'",
    ]);
  });

  it("gets its attempts back when it sends an event a minute after its restart", async () => {
    const states = { early: { after: { 61_000: "late" } }, late: {} };
    const kind = paymentOf({ invoke: { id: "charge", src: fromCallback(unreachable) }, initial: "early", states });
    const ping = { event: { type: "ping" } };
    const failures = new Set<string>();
    await runAll(kind, {
      faults: [],
      invocations: { charge: (_, attempt) => (attempt === 1 ? [{ error }] : [ping]) },
      check: ({ recentEvents, value, invocations }) => {
        if (recentEvents.at(-1)?.type === "ping")
          failures.add(JSON.stringify([value, invocations[0]?.retry?.failures]));
      },
    });
    expect([...failures]).toEqual(expect.arrayContaining(['[{"charging":"early"},1]', '[{"charging":"late"},null]']));
  });

  it("fails the path if check forbids a pause", async () => {
    const check: ActorTestOptions["check"] = ({ status }) => expect(status).not.toBe("paused");
    const kind = paymentOf({ invoke: charge }, { maxAttempts: 1 });
    expect((await failureOf(kind, { invocations: { charge: [{ error }] }, check })).path.at(-1)).toBe(FAILS);
  });
});
