/** What a handler throws to run again later without a failure. It is recognized by its code, as a bundler may copy this module. */
import { SNOOZED } from "../../../machines/state/handler-outcome.js";
import { codeOf } from "../../base/mishaps.js";
import { duration } from "../../base/option-checks.js";

/**
 * Returns an error that a task, a step, an actor's promise or a workstream throws to run again after `delayMs`. A negative
 * delay counts as 0. The work holds no slot meanwhile, and uses no attempt.
 *
 * Outside tasks and steps with `needs`, a `retry` or `retriesMax` that you set also bounds the snoozes. An actor's
 * `onError` gets the error like any other.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const download = task("download", operation<{ url: string }, string>());
 * const handlers = download.handler(async ({ input, signal }) => {
 *   const response = await fetch(input.url, { signal });
 *   if (response.status === 202) throw snooze(30_000);
 *   return await response.text();
 * });
 * ```
 */
export function snooze(delayMs: number): Error {
  const hasPassed = Number.isFinite(delayMs) && delayMs < 0;
  const retryAfterMs = hasPassed ? 0 : Math.ceil(duration("delayMs", delayMs, 0));
  const message = `the handler threw snooze(${retryAfterMs}) to run again later`;
  return Object.assign(new Error(message), { code: SNOOZED, retryAfterMs });
}

export function isSnooze(thrown: unknown): boolean {
  return codeOf(thrown) === SNOOZED;
}
