/** What a handler throws to run again later without a failure. It is recognized by its code, as a bundler may copy this module. */
import { codeOf } from "../base/mishaps.js";
import { duration } from "../base/option-checks.js";

const SNOOZED = "TASK_SNOOZED";

/**
 * Returns an error that a task's handler throws to run again after `delayMs`. The task is `delayed` meanwhile, holds no
 * slot and no concurrency limit, and uses no attempt. Anywhere else, the error is a failure with `retryAfterMs`.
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
  const retryAfterMs = Math.ceil(duration("delayMs", delayMs, 0));
  const message = `snooze(${retryAfterMs}) counts as a failure: it needs a task, and a root that is newer than 0.4.0`;
  return Object.assign(new Error(message), { code: SNOOZED, retryAfterMs });
}

export function isSnooze(thrown: unknown): boolean {
  return codeOf(thrown) === SNOOZED;
}
