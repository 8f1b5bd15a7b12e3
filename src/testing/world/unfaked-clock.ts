/**
 * The real time of the test tools, which goes on under a test runner's fake timers, whenever they were installed.
 *
 * Fakes replace the globals and the functions of `node:timers` and `node:timers/promises`. None of Jest, Vitest and
 * `node:test` replaces the `performance` of `node:perf_hooks`, or the methods on the scheduler's prototype.
 */
import { performance } from "node:perf_hooks";
import { scheduler } from "node:timers/promises";
import { Batch } from "../../base/time/batch.js";
import type { Clock } from "../../base/time/clock.js";
import { TimingWheel } from "../../base/time/timing-wheel.js";

const prototype = Object.getPrototypeOf(scheduler) as object;
/** Bun's scheduler is a plain object. */
const original = ("yield" in prototype ? prototype : scheduler) as typeof scheduler;

/** Resolves in the next iteration of the event loop. */
export function nextTurn(): Promise<void> {
  return original.yield.call(scheduler);
}

/** Resolves once no promise reaction is left. That costs less than `nextTurn`, unless `nextTick` is a fake. */
export function afterMicrotasks(): Promise<void> {
  const nextTick: object = Reflect.get(process, "nextTick");
  const isFaked = "clock" in nextTick || "mock" in nextTick;
  return isFaked ? nextTurn() : new Promise((resolve) => process.nextTick(resolve));
}

export function unfakedSleep(delayMs: number): Promise<void> {
  return original.wait.call(scheduler, delayMs);
}

const endOfTurn = new Batch<() => void>(
  (run) => void nextTurn().then(run),
  (callback) => callback(),
);

const wheel = new TimingWheel({
  now: () => performance.now(),
  setTimeout: (callback, delayMs) => {
    const timer = new AbortController();
    original.wait.call(scheduler, delayMs, { signal: timer.signal }).then(callback, () => {});
    return timer;
  },
  clearTimeout: (timer) => (timer as AbortController | undefined)?.abort(),
});

export const unfakedClock: Omit<Clock, "wallNow"> = {
  now: () => Math.trunc(performance.now()),
  setTimeout: (callback, delayMs) => wheel.add(callback, delayMs),
  clearTimeout: (timer) => wheel.remove(timer),
  defer: (callback) => endOfTurn.add(callback),
};
