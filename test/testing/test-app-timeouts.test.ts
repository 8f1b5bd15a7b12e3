/** `testApp`: the timeouts of attempts follow its date, and a test runner's fake timers do not stop it. */
import { once } from "node:events";
import { expect, it, onTestFinished, vi } from "vitest";
import { testApp, type TestApp } from "../../src/testing/index.js";
import { serveSteps, workSteps } from "../../src/workflows.js";
import { recorder } from "../app/shop.js";

const HOUR = 3_600_000;
const LIMITS = { timeoutMs: 2 * HOUR, retry: { maxAttempts: 2, initialDelayMs: HOUR, maxDelayMs: HOUR, jitter: 0 } };

type Handler = (attempt: { readonly attempt: number; readonly signal: AbortSignal }) => Promise<void>;

const STARTS = {
  "a task": async (app: TestApp, slow: Handler) => {
    await app.tasks.work({ slow }, { slots: 2 });
    await app.tasks.create({ type: "slow", ...LIMITS });
  },
  "a step": async (app: TestApp, slow: Handler) => {
    app.workflows.register("slow", slow);
    await app.workflows.start([{ id: "slow", ...LIMITS }]);
  },
  "a step that is a task": async (app: TestApp, slow: Handler) => {
    await workSteps(app.node, { slow });
    await app.workflows.start([{ id: "slow", needs: [], ...LIMITS }]);
  },
  "a step at a node": async (app: TestApp, slow: Handler) => {
    serveSteps(app.node, { slow });
    await app.workflows.start([{ id: "slow", node: app.node.path, ...LIMITS }]);
  },
};

/** The first attempt waits for the application for this many hours. Returns what happened at which hour. */
async function timesOf(name: keyof typeof STARTS, hours: number, heedsSignal: boolean): Promise<string[]> {
  const tasks = { nothing: () => {} };
  await using app = await testApp({ name: "shop", startAt: 0, tasks, workflows: {}, logger: recorder().logger });
  const seen: string[] = [];
  const note = (what: string): void => void seen.push(`${what} at ${app.nowMs / HOUR}`);
  await STARTS[name](app, async ({ attempt, signal }) => {
    note(`attempt ${attempt}`);
    if (attempt > 1) return;
    const aborted = once(signal, "abort").then(() => note("abort"));
    const { result } = await app.tasks.create({ type: "nothing", delayMs: hours * HOUR });
    await (heedsSignal ? Promise.race([result, aborted]) : result);
  });
  await app.pass(24 * HOUR);
  return seen;
}

it.each(["a task", "a step", "a step that is a task", "a step at a node"] as const)(
  "times out %s by the date",
  async (name) => {
    expect(await timesOf(name, 9, true)).toEqual(["attempt 1 at 0", "abort at 2", "attempt 2 at 3"]);
  },
);

it.each([
  ["a task", 4, 4],
  ["a task", 9, 4],
  ["a step", 4, 4],
  ["a step", 9, 4],
] as const)("retries %s that ignores its signal for %i hours at hour %i", async (name, hours, retryHour) => {
  expect(await timesOf(name, hours, false)).toEqual(["attempt 1 at 0", "abort at 2", `attempt 2 at ${retryHour}`]);
});

it("starts, passes and stops under fake timers", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  expect(await timesOf("a step", 1, true)).toEqual(["attempt 1 at 0"]);
  expect(vi.getTimerCount()).toBe(0);
});
