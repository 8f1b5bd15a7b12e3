/** What users' code can learn about where it runs. All bundled copies of the library share it. */
import type { AsyncLocalStorage } from "node:async_hooks";

/** The surroundings of code that a `testApp` runs. */
export interface TestContext {
  nowMs(): number;
  /** Whether this is a handler, executor or invoked promise that has not ended. */
  isWork(): boolean;
  /** The code waits for the application until the returned function is called. */
  beginWait(): () => void;
}

/** What a long wait is for, so that `testApp` can warn a test that waits in vain. */
export interface WaitSubject {
  /** The application's clock. Only a manual clock watches waits. */
  readonly clock: { now(): number; watchWait?(what: string, id: string): () => void };
  /** A noun, such as `"run"`. */
  readonly what: string;
  readonly id: string;
}

interface UserContext {
  /** Set during a durable step. */
  stepMs: number | undefined;
  /** Set during a durable step whose cause has a time of its own. */
  eventMs?: number | undefined;
  /** Set by the first `testApp`. */
  tests: AsyncLocalStorage<TestContext> | undefined;
}

const KEY = Symbol.for("fractal-tree.userContext");

export const userContext = ((globalThis as { [KEY]?: UserContext })[KEY] ??= { stepMs: undefined, tests: undefined });

/**
 * Returns the time of a durable actor's current step, in milliseconds since 1970. Use it instead of `Date.now()` in
 * delays, guards and `assign`. It is the same throughout the step; the history records it, and the step's timers count
 * from it.
 *
 * Outside a step, it is the current time. In code that a `testApp` runs, that is the test's date.
 *
 * @example
 * ```ts
 * const renewsAtMs = Date.UTC(2027, 0, 17);
 * const delays = { periodEnd: () => renewsAtMs - stepTimeMs() };
 * ```
 */
export function stepTimeMs(): number {
  return userContext.stepMs ?? userContext.tests?.getStore()?.nowMs() ?? Date.now();
}

/**
 * Returns the time at which the cause of a durable actor's current step happened, in milliseconds since 1970: a timer's
 * deadline, the `post` call, or the end of a task or workflow run. Use it in guards and `assign` whose result must not
 * depend on how late the actor runs.
 *
 * For any other event, and outside a durable actor, it equals `stepTimeMs()`. It is never later than that.
 *
 * @example
 * ```ts
 * const discountEndsMs = Date.UTC(2027, 0, 17);
 * const guards = { isInTime: () => eventTimeMs() <= discountEndsMs };
 * ```
 */
export function eventTimeMs(): number {
  return Math.min(userContext.eventMs ?? Infinity, stepTimeMs());
}

/** Runs code as a step at this time. `eventMs` is the time of the step's cause. */
export function atStepTime<Result>(stepMs: number, code: () => Result, eventMs?: number): Result {
  const outerMs = userContext.stepMs;
  const outerEventMs = userContext.eventMs;
  userContext.stepMs = stepMs;
  userContext.eventMs = eventMs;
  try {
    return code();
  } finally {
    userContext.stepMs = outerMs;
    userContext.eventMs = outerEventMs;
  }
}

/** Marks a call that may end only at a later date, so that `testApp` does not wait for the handler that made it. */
export function asLongWait<Value>(call: Promise<Value>, subject?: WaitSubject): Promise<Value> {
  const end = beginLongWait(subject);
  return end === undefined ? call : call.finally(end);
}

/** Returns the function that ends such a wait, or undefined outside a `testApp`. */
export function beginLongWait(subject?: WaitSubject): (() => void) | undefined {
  const context = userContext.tests?.getStore();
  if (context !== undefined) return context.beginWait();
  return subject?.clock.watchWait?.(subject.what, subject.id);
}

/** Returns whether the caller is a handler, executor or invoked promise of a `testApp`. */
export function isInTestedWork(): boolean {
  return userContext.tests?.getStore()?.isWork() === true;
}
