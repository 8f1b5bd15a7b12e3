import { type RunningTask, snooze, type TaskOptions } from "../../../src/services.js";
import { Calls, codeOf, overrun, type Scenario, type Setup, type Stage } from "./scenario.js";

/** Creates tasks of one type, and compares the times of their attempts with these lower bounds. */
function timed(
  stage: Stage,
  type: string,
  each: () => Omit<TaskOptions, "type">[],
  units: number[],
  fails = false,
): Setup {
  const calls = new Calls(stage);
  const start = async () => {
    calls.start();
    await Promise.all(each().map((options) => stage.app.tasks.create({ type, ...options })));
    return calls.after(...units);
  };
  return { tasks: { [type]: fails ? calls.fail : calls.note }, start };
}

const stateOf = async ({ app }: Stage, id: string): Promise<string> => (await app.tasks.get(id))?.state ?? "deleted";

export const TASK_SCENARIOS: readonly Scenario[] = [
  {
    name: "a task waits for its time",
    covers: "TaskOptions.delayMs TaskOptions.runAt",
    expected: [true, true],
    setUp: (stage) =>
      timed(stage, "delayed", () => [{ delayMs: 2 * stage.unit }, { runAt: stage.nowMs() + 4 * stage.unit }], [2, 4]),
  },
  {
    name: "a task is rescheduled, and snoozes more often than it has attempts",
    covers: "RescheduleOptions.delayMs RescheduleOptions.runAt",
    expected: [true, true, true],
    setUp: (stage) => {
      const calls = new Calls(stage);
      let snoozes = 0;
      const snoozing = (): void => {
        calls.note();
        if (++snoozes <= 2) throw snooze(stage.unit);
      };
      const start = async () => {
        calls.start();
        const { tasks } = stage.app;
        const { id } = await tasks.create({ type: "snoozing", delayMs: 900 * stage.unit, retry: { maxAttempts: 1 } });
        await tasks.reschedule(id, { runAt: stage.nowMs() + 800 * stage.unit });
        await tasks.reschedule(id, { delayMs: 2 * stage.unit });
        return calls.after(2, 3, 4);
      };
      return { tasks: { snoozing }, start };
    },
  },
  {
    name: "a rate limit spaces tasks out",
    covers: "TaskRateLimit.perMs",
    expected: [true, true, true],
    setUp: (stage) => {
      const task = { rateLimit: { max: 1, perMs: 2 * stage.unit } };
      return timed(stage, "rated", () => [task, task, task], [0, 2, 4]);
    },
  },
  {
    name: "a debounced task runs after its delay, or its longest delay",
    covers: "Debounce.delayMs Debounce.maxDelayMs",
    expected: [true],
    setUp: (stage) => {
      const debounce = { key: "k", delayMs: 20 * stage.unit, maxDelayMs: 20 * stage.unit };
      return timed(stage, "debounced", () => [{ debounce }, { debounce }], [20]);
    },
  },
  {
    name: "a task's retries back off",
    covers: "RetryPolicy.initialDelayMs RetryPolicy.exponentialBase TaskRetry.maxDelayMs TaskRetry.jitter",
    expected: [true, true, true, true],
    setUp: (stage) => {
      const retry = {
        maxAttempts: 4,
        initialDelayMs: stage.unit,
        exponentialBase: 10,
        maxDelayMs: 4 * stage.unit,
        jitter: 0,
      };
      return timed(stage, "retried", () => [{ retry }], [0, 1, 5, 9], true);
    },
  },
  {
    name: "a task that nobody takes expires",
    covers: "TaskOptions.waitMs",
    expected: "expired",
    setUp: (stage) => ({
      start: async () => {
        const { id } = await stage.app.tasks.create({ type: "unwanted", waitMs: stage.unit });
        return () => stateOf(stage, id);
      },
    }),
  },
  {
    name: "a slow handler times out, and is retried after the timeout and the delay",
    covers: "TaskOptions.timeoutMs",
    expected: ["dead", [true, true]],
    setUp: (stage) => {
      const calls = new Calls(stage);
      const slow = ({ signal }: RunningTask): Promise<never> => {
        calls.note();
        return overrun(stage, signal);
      };
      const start = async () => {
        const retry = { maxAttempts: 2, initialDelayMs: stage.unit };
        calls.start();
        const { id } = await stage.app.tasks.create({ type: "slow", timeoutMs: stage.unit, retry });
        return async () => [await stateOf(stage, id), calls.after(0, 1.9)()];
      };
      return { tasks: { slow }, start };
    },
  },
  {
    name: "a task that is failed by hand returns after the given delay",
    covers: "FailTaskOptions.retryAfterMs",
    expected: [true],
    setUp: (stage) => ({
      start: async () => {
        const calls = new Calls(stage);
        const worker = await stage.app.tasks.work({}, { id: "by-hand", types: ["by-hand"] });
        await stage.app.tasks.create({ type: "by-hand", retry: { initialDelayMs: 10_000 * stage.unit } });
        calls.start();
        await (await worker.next()).fail(new Error("later"), { retryAfterMs: 2 * stage.unit });
        await worker.close();
        await stage.app.tasks.work({ "by-hand": calls.note }, { id: "by-handler" });
        return calls.after(2);
      },
    }),
  },
  {
    name: "a handler's waits for tasks time out",
    covers: "NextTaskOptions.timeoutMs",
    expected: ["WAIT_TIMED_OUT", "WAIT_TIMED_OUT"],
    setUp: (stage) => {
      const timeoutMs = 2 * stage.unit;
      const impatient = async (): Promise<unknown[]> => {
        const { tasks } = stage.app;
        const { id } = await tasks.create({ type: "never", delayMs: 10_000 * stage.unit });
        await using worker = await tasks.work({}, { id: "idle", types: ["none"] });
        return await Promise.all(
          [tasks.result(id, { timeoutMs }), worker.next({ timeoutMs })].map((wait) => wait.catch(codeOf)),
        );
      };
      const start = async () => {
        const { id } = await stage.app.tasks.create({ type: "impatient" });
        return async () => (await stage.app.tasks.get(id))?.result;
      };
      return { tasks: { impatient }, start };
    },
  },
  {
    name: "a waiting task gains priority, and a pushed one expires at a busy worker",
    covers: "TasksOptions.ageingMs TasksOptions.pushTimeoutMs",
    expected: ["old", "expired"],
    settings: (unit) => ({ parts: { services: { tasks: { ageingMs: unit, pushTimeoutMs: unit } } } }),
    setUp: (stage) => ({
      start: async () => {
        const { tasks } = stage.app;
        const order: string[] = [];
        const aged = ({ id, signal }: RunningTask): Promise<never> => {
          order.push(id);
          return overrun(stage, signal);
        };
        await tasks.pause("aged");
        await tasks.work({ aged }, { id: "busy", slots: 1, finishOnStop: false });
        await tasks.create({ type: "aged", id: "old" });
        await stage.elapse(5);
        await tasks.create({ type: "aged", id: "new", priority: 1 });
        await tasks.resume("aged");
        const { result } = await tasks.push("busy", { type: "aged" });
        let pushed: unknown;
        const expired = result.catch((error: { readonly state?: string }) => (pushed = error.state));
        // The cancellation frees the worker, and fails only if the application has stopped.
        expired.then(() => tasks.cancelMany({ type: "aged" })).catch(() => {});
        return () => [order[0], pushed];
      },
    }),
  },
  {
    name: "ended tasks, their audit log and ended runs are deleted",
    covers: "TasksOptions.endedMs TasksOptions.deadMs TasksOptions.trailMs Retention.endedMs WorkflowsOptions.pollMs",
    expected: ["deleted", "deleted", false, []],
    settings: (unit) => ({
      parts: { services: { tasks: { endedMs: unit, deadMs: 2 * unit, trailMs: unit } } },
      workflows: { retention: { endedMs: unit }, pollMs: 100 },
    }),
    setUp: (stage) => ({
      tasks: { good: () => {}, bad: () => Promise.reject(new Error("bad")) },
      executors: { good: () => {} },
      start: async () => {
        const { tasks, workflows } = stage.app;
        await tasks.create({ type: "good", id: "good" });
        await tasks.create({ type: "bad", id: "bad", retry: { maxAttempts: 1 } });
        await workflows.start([{ id: "good" }]);
        return async () => {
          // A new entry makes the audit log drop the old ones.
          await tasks.create({ type: "good" });
          let isInTrail = false;
          for await (const { task } of tasks.trail({ what: "task.created" })) isInTrail ||= task === "good";
          return [await stateOf(stage, "good"), await stateOf(stage, "bad"), isInTrail, await workflows.list()];
        };
      },
    }),
  },
];
