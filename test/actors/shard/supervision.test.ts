/** Invocations, retries, pauses and bad input. */
import { describe, expect, it } from "vitest";
import {
  type AnyActorRef,
  type AnyStateMachine,
  assign,
  createActor,
  createMachine,
  fromCallback,
  fromObservable,
  fromPromise,
  raise,
  sendParent,
  sendTo,
  spawnChild,
} from "xstate";
import { z } from "zod";
import { actorKind } from "../../../src/actors/kind/actor-kind.js";
import { attemptOf, type InvocationAttempt } from "../../../src/actors/kind/attempt.js";
import { Rig } from "./rig.js";

function fail(): never {
  throw new Error("out of order");
}

interface Run extends InvocationAttempt {
  readonly signal: AbortSignal;
  resolve(output: unknown): void;
  reject(error: unknown): void;
}

function payment(invoke: object = {}) {
  const runs: Run[] = [];
  const charge = fromPromise(
    ({ self, signal }) => new Promise((resolve, reject) => runs.push({ ...attemptOf(self), signal, resolve, reject })),
  );
  const onDone = { target: "paid", actions: assign(({ event }) => ({ receipt: event["output"] })) };
  const machine: AnyStateMachine = createMachine({
    context: {},
    initial: "charging",
    on: { again: { target: ".charging", reenter: true }, crash: { actions: assign(fail) } },
    states: {
      charging: { invoke: { id: "charge", src: charge, onDone, ...invoke }, after: { 90_000: "late" } },
      paid: {},
      late: {},
    },
  });
  return { runs, kind: actorKind("payment", machine, { retry: { maxAttempts: 3 } }) };
}

describe("an invocation", () => {
  it("starts after its commit, and again at the next owner with the same key and a higher token", async () => {
    const rig = new Rig();
    const { kind, runs } = payment();
    const release = rig.hold();
    const created = (await rig.host(kind)).create("p", undefined);
    await rig.clock.advance(100);
    expect(runs).toEqual([]);
    release();
    await rig.run(created);
    const shard = await rig.host(kind);
    await rig.clock.advance(100);
    const idempotencyKey = runs[0]?.idempotencyKey;
    expect(runs).toMatchObject(
      [1, 2].map((token) => ({ kind: "payment", id: "p", idempotencyKey, attempt: 1, token })),
    );
    expect(runs.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    runs.forEach((run, at) => run.resolve(at));
    await rig.clock.advance(100);
    expect(await rig.run(shard.get("p"))).toMatchObject({ value: "paid", context: { receipt: 1 }, revision: 2 });
  });

  it("has a new key in a re-entered state and in a re-created actor, and its old result does not count", async () => {
    const rig = new Rig();
    const { kind, runs } = payment();
    const shard = await rig.host(kind);
    await rig.run(shard.create("p", undefined));
    const release = rig.hold();
    const again = shard.send("p", { type: "again" });
    runs[0]?.resolve("stale");
    await rig.clock.advance(1);
    release();
    await rig.run(again);
    expect((await rig.run(shard.get("p")))?.value).toBe("charging");
    await rig.run(Promise.all([shard.delete("p"), shard.create("p", undefined)]));
    expect(new Set(runs.map(({ idempotencyKey }) => idempotencyKey)).size).toBe(3);
    expect(runs.map(({ signal }) => signal.aborted)).toEqual([false, true, false]);
  });

  it("keeps running through a failed event, keeps its actor awake, and is ended by the actor's timer", async () => {
    const rig = new Rig();
    const { kind, runs } = payment();
    const shard = await rig.host(kind);
    await rig.run(shard.create("p", undefined));
    await expect(rig.run(shard.send("p", { type: "crash" }))).rejects.toMatchObject({ code: "ACTOR_STEP_FAILED" });
    await rig.run(shard.get("p"));
    await rig.clock.advance(89_000);
    expect([runs.length, runs[0]?.signal.aborted, shard.stats().awake]).toEqual([1, false, 1]);
    await rig.clock.advance(60_000);
    expect([runs.length, runs[0]?.signal.aborted, shard.stats().awake]).toEqual([1, true, 0]);
  });

  it("is retried with backoff if it has no onError, then pauses its actor until resume", async () => {
    const rig = new Rig();
    const { kind, runs } = payment();
    let shard = await rig.host(kind);
    await rig.run(shard.create("p", undefined));
    for (const delayMs of [1_000, 2_000]) {
      const before = runs.length;
      runs.at(-1)?.reject(new Error("declined"));
      await rig.clock.advance(0.79 * delayMs);
      shard = await rig.host(kind);
      expect((await rig.run(shard.explain("p"))).invocations).toMatchObject([{ retry: { failures: before } }]);
      expect(runs).toHaveLength(before);
      await rig.clock.advance(0.22 * delayMs);
    }
    runs.at(-1)?.reject(new Error("declined"));
    await rig.clock.advance(60_000);
    expect(runs.map(({ attempt }) => attempt)).toEqual([1, 2, 3]);
    expect(rig.incidents).toEqual([
      'actor payment "p" is paused: the invocation charge failed 3 times: declined; fix the cause, then call resume',
    ]);
    expect(await rig.run(shard.explain("p"))).toMatchObject({ status: "paused", pause: { cause: "invocation" } });
    await expect(rig.run(shard.send("p", { type: "again" }))).rejects.toMatchObject({ code: "ACTOR_PAUSED" });
    await rig.run(shard.resume("p"));
    runs[3]?.resolve("ok");
    await rig.clock.advance(1);
    expect((await rig.run(shard.get("p")))?.value).toBe("paid");
    expect(new Set(runs.map(({ idempotencyKey }) => idempotencyKey)).size).toBe(1);
  });

  it("is not said to have failed if the step for its result has", async () => {
    const rig = new Rig();
    const { kind, runs } = payment();
    const shard = await rig.host(kind);
    await rig.run(shard.create("p", undefined));
    runs[0]?.resolve(new Map());
    await rig.clock.advance(5_000);
    expect(rig.incidents).toEqual([
      expect.stringContaining("the step for the result of the invocation charge failed once"),
    ]);
  });

  it("keeps the numeric codes of its error in the context, also after a move", async () => {
    const rig = new Rig();
    const onError = { target: "late", actions: assign(({ event }) => ({ error: event["error"] })) };
    const { kind: plain, runs } = payment({ onError });
    const look = assign(({ context }) => ({ codes: [context["error"].code, context["error"].cause.code] }));
    const kind = actorKind("payment", createMachine({ ...plain.machine.config, on: { look: { actions: look } } }));
    await rig.run((await rig.host(kind)).create("p", undefined));
    runs[0]?.reject(
      Object.assign(new Error("declined", { cause: Object.assign(new Error("grpc"), { code: 0 }) }), { code: 402 }),
    );
    await rig.clock.advance(1);
    const { context } = await rig.run((await rig.host(kind)).send("p", { type: "look" }));
    expect(context).toEqual({ error: { name: "Error", message: "declined", code: 402 }, codes: [402, 0] });
  });

  it("pauses its actor at once if its error is final", async () => {
    const rig = new Rig();
    const { kind, runs } = payment();
    const shard = await rig.host(kind);
    await rig.run(shard.create("p", undefined));
    runs[0]?.reject(Object.assign(new Error("no such card"), { isFinal: true }));
    await rig.clock.advance(1);
    expect((await rig.run(shard.get("p")))?.status).toBe("paused");
  });

  it("logs the error that pauses its actor", async () => {
    const rig = new Rig();
    const { kind, runs } = payment();
    await rig.run((await rig.host(kind)).create("p", undefined));
    const error = Object.assign(new Error("no such card"), { isFinal: true });
    runs[0]?.reject(error);
    await rig.clock.advance(1);
    expect(rig.logs).toMatchObject([{ event: "actor.paused", err: { stack: error.stack } }]);
  });

  it("gives its error to onError, which may keep it in the context", async () => {
    const rig = new Rig();
    const { kind, runs } = payment({
      onError: { target: "late", actions: assign(({ event }) => ({ error: event["error"] })) },
    });
    await rig.run((await rig.host(kind)).create("p", undefined));
    runs[0]?.reject(Object.assign(new TypeError("declined"), { code: "E1" }));
    await rig.clock.advance(1);
    const { context } = await rig.run((await rig.host(kind)).send("p", { type: "nothing" }));
    expect(context).toEqual({ error: { name: "TypeError", message: "declined", code: "E1" } });
  });

  it("as a callback exchanges events with its parent, also through a reference in its input", async () => {
    const rig = new Rig();
    let cleanups = 0;
    const echo = fromCallback<{ type: string }, { parent: AnyActorRef }>(({ receive, sendBack, input }) => {
      receive(() => [sendBack({ type: "pong" }), input.parent.send({ type: "pong" })]);
      return () => void cleanups++;
    });
    const machine = createMachine({
      context: { pongs: 0 },
      invoke: { id: "echo", src: echo, input: ({ self }) => ({ parent: self }) },
      on: {
        ping: { actions: sendTo("echo", { type: "ping" }) },
        pong: { actions: assign({ pongs: ({ context }) => context.pongs + 1 }) },
        crash: { actions: assign(fail) },
      },
    });
    const kind = actorKind("echo", machine);
    await rig.run((await rig.host(kind)).create("e", undefined));
    const shard = await rig.host(kind);
    await rig.run(Promise.allSettled([shard.send("e", { type: "crash" }), shard.send("e", { type: "ping" })]));
    expect([(await rig.run(shard.get("e")))?.context, cleanups]).toEqual([{ pongs: 2 }, 1]);
  });

  it("as an observable reports each value once, also across a restore", async () => {
    const rig = new Rig();
    let next: (value: number) => void = () => {};
    const source = fromObservable(() => ({
      subscribe: (observer: unknown) => ((next = (observer as { next: typeof next }).next), { unsubscribe: () => {} }),
    }));
    const onSnapshot = {
      actions: assign(({ context, event }) => ({ seen: [...context["seen"], event["snapshot"].context ?? 0] })),
    };
    const kind = actorKind(
      "feed",
      createMachine({ context: { seen: [] }, invoke: { src: source, onSnapshot } } as never),
    );
    await rig.run((await rig.host(kind)).create("f", undefined));
    next(1);
    await rig.clock.advance(1);
    const shard = await rig.host(kind);
    await rig.clock.advance(1);
    next(2);
    expect((await rig.run(shard.get("f")))?.context).toEqual({ seen: [0, 1, 2] });
  });

  it("is replaced if XState enters its state again without leaving it", async () => {
    const rig = new Rig();
    let running = 0;
    const src = fromCallback(() => (running++, () => void running--));
    const inner = { invoke: { src }, initial: "x", states: { x: { on: { back: "#history" } }, y: {} } };
    const work = {
      initial: "inner",
      states: { inner, history: { id: "history", type: "history", history: "deep" } },
    } as const;
    const machine = createMachine({
      initial: "work",
      on: { redo: { target: ".work", reenter: true } },
      states: { work },
    });
    const shard = await rig.host(actorKind("again", machine));
    await rig.run(
      Promise.all([shard.create("a", 0), shard.send("a", { type: "redo" }), shard.send("a", { type: "back" })]),
    );
    expect(running).toBe(1);
  });

  it("finds children by systemId that were spawned after a failed event", async () => {
    const rig = new Rig();
    const found: unknown[] = [];
    const finder = fromCallback(({ receive, system }) => receive(() => found.push(system.get("late")?.id)));
    const grow = [spawnChild("kid", { id: "kid", systemId: "late" }), sendTo("finder", { type: "look" })];
    const config = { invoke: { id: "finder", src: finder }, on: { crash: { guard: fail }, grow: { actions: grow } } };
    const shard = await rig.host(
      actorKind("finding", createMachine(config as never, { actors: { kid: createMachine({}) } } as never)),
    );
    await rig.run(
      Promise.allSettled([shard.create("f", 0), ...["crash", "grow"].map((type) => shard.send("f", { type }))]),
    );
    expect(found).toEqual(["kid"]);
  });

  it("that floods its actor counts as failed", async () => {
    const rig = new Rig();
    const src = fromCallback(({ sendBack }) => Array.from({ length: 20 }).forEach(() => sendBack({ type: "drop" })));
    const kind = actorKind("flooded", createMachine({ invoke: { src } }), { retry: { maxAttempts: 1 } });
    await rig.run((await rig.host(kind, { maxPending: 10, callbackBytesMax: 1_000 })).create("f", 0));
    await rig.clock.advance(1);
    expect(rig.incidents).toEqual([expect.stringContaining("faster than they can be committed")]);
  });

  it("pauses only its actor with an error whose details cannot be encoded", async () => {
    const rig = new Rig();
    const { kind, runs } = payment();
    const shard = await rig.host(kind);
    await rig.run(shard.create("p", undefined));
    runs[0]?.reject({ isFinal: true, message: "odd \ud800", "\ud800": Number.NaN });
    await rig.clock.advance(1);
    expect((await rig.run(shard.get("p")))?.status).toBe("paused");
  });

  it("has no attempt outside a durable actor", () => {
    expect(() => attemptOf(createActor(createMachine({})))).toThrow(/in a durable actor/);
  });
});

describe("a failing timer", () => {
  const machine = createMachine({
    initial: "waiting",
    context: {},
    states: { waiting: { after: { 100: { actions: assign(fail) }, 200: "later" } }, later: {} },
  });

  it("holds back later timers, pauses its actor, and can be discarded", async () => {
    const rig = new Rig();
    const shard = await rig.host(actorKind("clock", machine, { retry: { maxAttempts: 2 } }));
    await rig.run(shard.create("c", undefined));
    await rig.clock.advance(500);
    expect(await rig.run(shard.explain("c"))).toMatchObject({
      value: "waiting",
      timers: [{ retry: { failures: 1 } }, { retry: null }],
    });
    await rig.clock.advance(5_000);
    expect((await rig.run(shard.explain("c"))).pause).toMatchObject({
      cause: "timer",
      error: { message: "out of order" },
    });
    await rig.run(shard.resume("c", { discard: true }));
    expect(await rig.run(shard.get("c"))).toMatchObject({ status: "active", value: "later" });
  });
});

describe("an action", () => {
  it("that throws or rejects is logged, and its step stays", async () => {
    const rig = new Rig();
    const machine = createMachine({
      initial: "a",
      states: { a: { on: { go: "b" } }, b: { entry: [fail, async () => fail()] } },
    });
    const shard = await rig.host(actorKind("acting", machine));
    await rig.run(shard.create("a", undefined));
    expect((await rig.run(shard.send("a", { type: "go" }))).value).toBe("b");
    expect(rig.logs.map(({ event }) => event)).toEqual(["actor.actionFailed", "actor.actionFailed"]);
  });

  it("can send to its actor later, even if the actor sleeps by then", async () => {
    const rig = new Rig();
    const entry = ({ self }: { self: AnyActorRef }): void =>
      void rig.clock.setTimeout(() => self.send({ type: "go" }), 99_000);
    const shard = await rig.host(
      actorKind("acting", createMachine({ initial: "a", states: { a: { entry, on: { go: "b" } }, b: {} } })),
    );
    await rig.run(shard.create("a", undefined));
    await rig.clock.advance(100_000);
    expect(rig.steps.at(-1)?.view().value).toBe("b");
  });
});

describe("bad input", () => {
  const child = createMachine({ on: { ping: { actions: sendParent({ type: "rally" }) } } });
  const cyclic: Record<string, unknown> = {};
  Object.assign(cyclic, { left: cyclic, right: cyclic });
  const store = (value: unknown) => ({ actions: assign({ value: () => value }) });
  const machine: AnyStateMachine = createMachine(
    {
      context: { value: null },
      initial: "idle",
      invoke: { id: "partner", src: "child" },
      on: {
        map: store({ list: [new Map()] }),
        callback: store(() => {}),
        cyclic: store(cyclic),
        foreign: store(createActor(child)),
        large: store("x".repeat(3_000)),
        spin: ".left",
        echo: { actions: raise({ type: "echo" }) },
        rally: { actions: sendTo("partner", { type: "ping" }) },
        inline: { actions: spawnChild(createMachine({}), { id: "kid" }) },
        unnamed: { actions: spawnChild("child") },
        twins: { actions: [spawnChild("child", { id: "kid" }), spawnChild("child", { id: "kid" })] },
        guard: { guard: fail },
        number: store(Number.NaN),
      },
      states: { idle: {}, left: { always: "right" }, right: { always: "left" } },
    } as never,
    { actors: { child } } as never,
  );

  it.each([
    ["map", "ACTOR_NOT_STORABLE", "context.value.list[0] is an instance of Map"],
    ["callback", "ACTOR_NOT_STORABLE", "context.value is of type function"],
    ["cyclic", "ACTOR_NOT_STORABLE", "refers to itself"],
    ["foreign", "ACTOR_NOT_STORABLE", "context.value is an instance of Actor"],
    ["number", "ACTOR_NOT_STORABLE", "context.value is NaN"],
    ["large", "ACTOR_TOO_LARGE", "the limit is 2000"],
    ["spin", "ACTOR_ENDLESS_LOOP", "more than 50 transitions"],
    ["echo", "ACTOR_ENDLESS_LOOP", "more than 50 transitions"],
    ["rally", "ACTOR_ENDLESS_LOOP", "more than 50 transitions"],
    ["inline", "ACTOR_NOT_STORABLE", "the child kid was spawned from inline logic"],
    ["unnamed", "ACTOR_NOT_STORABLE", "a child that runs child has no id"],
    ["twins", "ACTOR_NOT_STORABLE", "two running children have the id kid"],
    ["guard", "ACTOR_STEP_FAILED", "out of order"],
    ["xstate.done.actor.partner", "ACTOR_INVALID_EVENT", "reserved"],
    ["*", "ACTOR_INVALID_EVENT", "reserved"],
    ["", "ACTOR_INVALID_EVENT", "an object with a type"],
  ])("rejects the event %s with %s, and changes nothing", async (type, code, cause) => {
    const rig = new Rig();
    const shard = await rig.host(actorKind("fussy", machine, { maxSnapshotBytes: 2_000, maxMicrosteps: 50 }));
    const { isDuplicate: _, ...before } = await rig.run(shard.create("f-1", undefined));
    const error = (await rig.run(shard.send("f-1", { type })).catch((thrown: unknown) => thrown)) as Error;
    expect(error).toMatchObject({ code, kind: "fussy", id: "f-1", outcome: "notStarted" });
    expect(error.message).toMatch(/^actor fussy "f-1": /);
    expect(error.message).toContain(cause);
    expect(await rig.run(shard.get("f-1"))).toEqual(before);
    expect((await rig.run(shard.send("f-1", { type: "harmless" }))).revision).toBe(2);
  });

  it("creates no actor whose first step fails", async () => {
    const rig = new Rig();
    const throwing = await rig.host(actorKind("throwing", createMachine({ context: fail })));
    const spinning = createMachine({ initial: "a", states: { a: { always: "b" }, b: { always: "a" } } });
    const endless = await rig.host(actorKind("endless", spinning, { maxMicrosteps: 50 }));
    await expect(rig.run(throwing.create("a", 0))).rejects.toMatchObject({ code: "ACTOR_STEP_FAILED" });
    await expect(rig.run(endless.create("a", 0))).rejects.toMatchObject({ code: "ACTOR_ENDLESS_LOOP" });
    expect([await rig.run(throwing.get("a")), throwing.stats().awake]).toEqual([null, 0]);
  });

  it("rejects an unknown or malformed id, and a malformed key", async () => {
    const rig = new Rig();
    const shard = await rig.host(actorKind("plain", createMachine({})));
    for (const call of [() => shard.send("x", { type: "a" }, "k"), () => shard.explain("x"), () => shard.resume("x")]) {
      await expect(rig.run<unknown>(call())).rejects.toMatchObject({ code: "ACTOR_NOT_FOUND", id: "x" });
    }
    await expect(shard.get("a\0b")).rejects.toMatchObject({ option: "id" });
    await expect(shard.send("x", { type: "a" }, "")).rejects.toMatchObject({ option: "idempotencyKey" });
  });

  it("applies the output of the schema, in the order of the calls even if the schema is async", async () => {
    const rig = new Rig();
    const slow = (n: number): Promise<number> =>
      new Promise((resolve) => rig.clock.setTimeout(() => resolve(2 * n), 10 - n));
    const events = z.object({ type: z.literal("push"), n: z.number().transform(slow) });
    const list: AnyStateMachine = createMachine({
      context: { all: [] as number[] },
      on: { push: { actions: assign({ all: ({ context, event }) => [...context.all, event["n"]] }) } },
    });
    const shard = await rig.host(actorKind("list", list, { events }));
    await rig.run(shard.create("l", undefined));
    const results = await rig.run(Promise.allSettled([1, "two", 3].map((n) => shard.send("l", { type: "push", n }))));
    expect(results).toMatchObject([
      {},
      { reason: { code: "ACTOR_INVALID_EVENT" } },
      { value: { context: { all: [2, 6] } } },
    ]);
  });

  it("rejects an event whose schema does not answer, and goes on", async () => {
    const rig = new Rig();
    const events = z.object({
      type: z.string().refine((type) => new Promise((resolve) => type === "ok" && resolve(true))),
    });
    const shard = await rig.host(actorKind("waiting", createMachine({}), { events, validationTimeoutMs: 500 }));
    await rig.run(shard.create("w", undefined));
    const results = await rig.run(Promise.allSettled(["hang", "ok"].map((type) => shard.send("w", { type }))));
    expect(results).toMatchObject([{ reason: { code: "ACTOR_INVALID_EVENT" } }, { value: { revision: 2 } }]);
  });

  it("keeps data that looks like a marker as data", async () => {
    const rig = new Rig();
    const data = [
      { fractal$: "actor", value: { path: [] } },
      { xstate$$type: 1, id: "x" },
      new Date(5),
      new Uint8Array([1]),
      2n,
    ];
    const keeper = createMachine({ context: ({ input }) => ({ data: input, error: new Error("kept") }) });
    const kind = actorKind("keeper", keeper);
    await rig.run((await rig.host(kind)).create("k", data));
    const { context } = await rig.run((await rig.host(kind)).send("k", { type: "any" }));
    expect(context).toMatchObject({ data: [...data.slice(0, 4), expect.anything()], error: { message: "kept" } });
  });

  it.each([
    ["name", () => actorKind("a.b", child)],
    ["machine", () => actorKind("a", {} as never)],
    ["idleMS", () => actorKind("a", child, { idleMS: 1 } as never)],
    ["events", () => actorKind("a", child, { events: {} as never })],
    ["retry.maxAttempts", () => actorKind("a", child, { retry: { maxAttempts: 0 } })],
    ["retention.doneMs", () => actorKind("a", child, { retention: { doneMs: -1 } })],
  ])("rejects a kind with a wrong %s", (option, declare) => {
    expect(declare).toThrow(expect.objectContaining({ code: "INVALID_OPTION", option }));
  });
});
