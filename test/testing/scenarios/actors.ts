import { setTimeout as sleep } from "node:timers/promises";
import { assign, createMachine, fromPromise } from "xstate";
import { actorKind, fromTask, liveKind, operation, sendToActor, task } from "../../../src/app.js";
import { Calls, codeOf, overrun, type Scenario, type Setup, type Stage } from "./scenario.js";

const counter = createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

/** One actor, whose state is the result. */
function one(stage: Stage, kind: ReturnType<typeof actorKind>): Setup {
  const start = async () => {
    const actors = stage.app.actors.of(kind);
    await actors.create("a");
    return async () => (await actors.get("a"))?.value ?? "deleted";
  };
  return { actors: [kind], start };
}

/** Uses a key, a history entry and a dead letter, and tells after 5 units which of them are still there. */
function retained(stage: Stage, name: string, keptMs: number): Setup {
  const retention = { keysMs: keptMs, deadLettersMs: keptMs };
  const machine = createMachine({ ...counter.config, entry: sendToActor(name, "missing", { type: "add" }) });
  const kind = actorKind(name, machine, { retention, history: { keepMs: keptMs } });
  const start = async () => {
    const actors = stage.app.actors.of(kind);
    await actors.create("a");
    await actors.send("a", { type: "add" }, { idempotencyKey: "k" });
    await stage.elapse(5);
    const hasHistory = (await actors.history("a")).some(({ revision }) => revision === 1);
    const { context } = await actors.send("a", { type: "add" }, { idempotencyKey: "k" });
    return async () => ({ ...context, hasHistory, deadLetters: (await actors.deadLetters()).length });
  };
  return { actors: [kind], start };
}

export const ACTOR_SCENARIOS: readonly Scenario[] = [
  {
    name: "an actor's timer wins against a slow promise",
    covers: "",
    expected: "late",
    setUp: (stage) => {
      const invoke = { src: fromPromise(({ signal }) => overrun(stage, signal)), onDone: "done" };
      const states = { asking: { invoke, after: { [stage.unit]: "late" } }, late: {}, done: {} };
      return one(stage, actorKind("racer", createMachine({ initial: "asking", states })));
    },
  },
  {
    name: "an actor's timer cancels a task whose handler ignores its signal",
    covers: "",
    expected: "gone",
    units: "short",
    settings: () => ({ shutdownTimeoutMs: 100 }),
    setUp: (stage) => {
      const deaf = task("deaf", operation<void, void>());
      const asking = { invoke: { src: fromTask(deaf) }, after: { [3 * stage.unit]: "late" } };
      const states = { asking, late: { after: { [40 * stage.unit]: "gone" } }, gone: {} };
      const kind = actorKind("canceller", createMachine({ initial: "asking", states }));
      return { ...one(stage, kind), tasks: deaf.handler(() => new Promise(() => {})) };
    },
  },
  {
    name: "an unused actor is loaded from its snapshot",
    covers: "ActorKindOptions.idleMs",
    expected: "reloaded",
    setUp: (stage) => {
      const seen = new WeakSet<object>();
      const look = [
        { guard: ({ context }: { context: { mark: object } }) => !seen.has(context.mark), target: "reloaded" },
        { target: "waiting", reenter: true },
      ];
      const machine = createMachine({
        context: { mark: {} },
        initial: "waiting",
        states: {
          waiting: { entry: ({ context }) => void seen.add(context.mark), after: { [5 * stage.unit]: look } },
          reloaded: {},
        },
      });
      return one(stage, actorKind("sleeper", machine, { idleMs: stage.unit }));
    },
  },
  {
    name: "a failing promise is retried until its actor is paused",
    covers: "ActorRetryOptions.initialDelayMs ActorRetryOptions.maxDelayMs",
    expected: ["paused", [true, true, true, true, true, true, true, true]],
    setUp: (stage) => {
      const calls = new Calls(stage);
      const retry = { maxAttempts: 8, initialDelayMs: stage.unit, maxDelayMs: stage.unit };
      const kind = actorKind("retrier", createMachine({ invoke: { src: fromPromise(async () => calls.fail()) } }), {
        retry,
      });
      const start = async () => {
        calls.start();
        await stage.app.actors.of(kind).create("a");
        const times = calls.after(0, 0.5, 1, 1.5, 2, 2.5, 3, 3.5);
        return async () => [(await stage.app.actors.of(kind).get("a"))?.status, times()];
      };
      return { actors: [kind], start };
    },
  },
  {
    name: "a finished actor is deleted",
    covers: "ActorRetention.doneMs",
    expected: "deleted",
    setUp: (stage) => {
      const machine = createMachine({ initial: "done", states: { done: { type: "final" } } });
      return one(stage, actorKind("finisher", machine, { retention: { doneMs: stage.unit } }));
    },
  },
  {
    name: "keys, history and dead letters are kept within their retention",
    covers: "ActorRetention.keysMs ActorRetention.deadLettersMs ActorHistoryOptions.keepMs",
    expected: { count: 1, hasHistory: true, deadLetters: 1 },
    setUp: (stage) => retained(stage, "keeper", 10_000 * stage.unit),
  },
  {
    name: "keys, history and dead letters are deleted after their retention",
    covers: "",
    expected: { count: 2, hasHistory: false, deadLetters: 0 },
    units: "long",
    setUp: (stage) => retained(stage, "forgetter", stage.unit),
  },
  {
    name: "a message to a misspelled kind becomes a dead letter",
    covers: "ActorKindOptions.deliveryTimeoutMs",
    expected: [true],
    setUp: (stage) => {
      const machine = createMachine({ entry: sendToActor("misspelled", "a", { type: "add" }) });
      const kind = actorKind("sender", machine, { deliveryTimeoutMs: 5 * stage.unit });
      const start = async () => {
        const actors = stage.app.actors.of(kind);
        await actors.create("a");
        return async () => (await actors.deadLetters()).map(({ reason }) => reason.includes("hosts the kind"));
      };
      return { actors: [kind], start };
    },
  },
  {
    name: "a message whose schema does not answer becomes a dead letter",
    covers: "ActorKindOptions.validationTimeoutMs",
    expected: [true],
    units: "short",
    setUp: (stage) => {
      const events = {
        "~standard": { version: 1, vendor: "test", validate: () => new Promise<never>(() => {}) },
      } as const;
      const machine = createMachine({ entry: sendToActor("validator", "a", { type: "add" }) });
      const kind = actorKind("validator", machine, { events, validationTimeoutMs: 3 * stage.unit });
      const start = async () => {
        const actors = stage.app.actors.of(kind);
        await actors.create("a");
        return async () => (await actors.deadLetters()).map(({ reason }) => reason.includes("fails its schema"));
      };
      return { actors: [kind], start };
    },
  },
  {
    name: "actors are selected by the time of their last step",
    covers: "ActorCountOptions.updatedSinceMs ActorCountOptions.updatedBeforeMs ActorBulkOptions.perSecondMax",
    expected: [2, ["new"], ["new"]],
    setUp: (stage) => {
      const kind = actorKind("dated", counter);
      const start = async () => {
        const actors = stage.app.actors.of(kind);
        for (const id of ["old", "older"]) await actors.create(id);
        await stage.elapse(1);
        const atMs = stage.nowMs();
        await stage.elapse(1);
        await actors.create("new");
        const { total } = await actors.count({ updatedBeforeMs: atMs });
        const since = (await actors.list({ updatedSinceMs: atMs })).map(({ id }) => id);
        await actors.deleteMany({ updatedBeforeMs: atMs }, { perSecondMax: 20 });
        return async () => [total, since, (await actors.list()).map(({ id }) => id)];
      };
      return { actors: [kind], start };
    },
  },
  {
    name: "a handler's waits for actors time out",
    covers: "WaitOptions.timeoutMs LiveCallOptions.timeoutMs",
    expected: ["WAIT_TIMED_OUT", "WAIT_TIMED_OUT"],
    setUp: (stage) => {
      const machine = createMachine({ initial: "shut", states: { shut: {}, open: {} } });
      const [door, liveDoor] = [actorKind("door", machine), liveKind("door", machine)];
      const wait = { timeoutMs: 2 * stage.unit };
      const knock = async (): Promise<unknown[]> => [
        await stage.app.actors.of(door).until("a", "open", wait).catch(codeOf),
        await stage.app.live.of(liveDoor).until("a", "open", wait).catch(codeOf),
      ];
      const start = async () => {
        await stage.app.actors.of(door).create("a");
        await stage.app.live.of(liveDoor).start("a");
        const { id } = await stage.app.tasks.create({ type: "knock" });
        return async () => (await stage.app.tasks.get(id))?.result;
      };
      return { actors: [door], tasks: { knock }, start };
    },
  },
  {
    name: "a stop aborts a promise and a step after their time",
    covers: "ActorKindOptions.finishTimeoutMs WorkflowsOptions.drainMs",
    expected: [true, true],
    units: "short",
    settings: (unit) => ({ workflows: { drainMs: 2 * unit }, shutdownTimeoutMs: 600_000 }),
    setUp: (stage) => {
      const abortedAtMs: number[] = [];
      const started = new Set<AbortSignal>();
      const work = ({ signal }: { signal: AbortSignal }): Promise<never> => {
        started.add(signal);
        return overrun(stage, signal).finally(() => abortedAtMs.push(performance.now()));
      };
      const machine = createMachine({ invoke: { src: fromPromise(work) } });
      const kind = actorKind("stopper", machine, { finishTimeoutMs: 2 * stage.unit });
      const start = async () => {
        await stage.app.actors.of(kind).create("a");
        await stage.app.workflows.start([{ id: "stopped" }]);
        while (started.size < 2) await sleep(10);
        const stoppedAtMs = performance.now();
        await stage.app.stop();
        return () => abortedAtMs.map((atMs) => atMs - stoppedAtMs > stage.unit);
      };
      return { actors: [kind], executors: { stopped: work }, start };
    },
  },
];
