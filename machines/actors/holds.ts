/**
 * Keeps a deploy from timing out work that it has not let run. A host that stops starts no promise, and a replica that
 * starts runs none yet, but the actor's timers go on.
 *
 * A _hold_ is the time for which a deploy has kept one invocation from running. It is stored with the actor, because it
 * usually ends on another host.
 *
 * AHO1. A timer that would stop a held invocation is postponed by the length of the hold. No other timer is.
 * AHO2. That concerns only a timer that was due within `POSTPONEMENT_MAX_MS` of the hold's beginning, and it is never
 *       postponed by more than that. So a distant deadline stays exact, and an outage revives no work.
 */
import { type Hold, type Progress, type Retry, retryOf, withRetry } from "./progress.js";

const POSTPONEMENT_MAX_MS = 60_000;
/** The least time between two tries of a timer while the hold lasts. Each try costs a commit. */
const RETRY_MIN_MS = 250;

/** Whether a hold that begins now could postpone one of the timers (AHO2). */
export function hasTimerSoon({ timers }: Progress, nowMs: number): boolean {
  return (timers[0]?.dueAtMs ?? Infinity) <= nowMs + POSTPONEMENT_MAX_MS;
}

export function isHeld(progress: Progress, serial: number): boolean {
  const hold = retryOf(progress, serial)?.hold;
  return hold !== undefined && hold.untilMs === undefined;
}

/** Returns the retries with a hold of this invocation that begins now. The length of an earlier hold counts too. */
export function withHold(progress: Progress, serial: number, nowMs: number): readonly Retry[] {
  const blank: Retry = { serial, failures: 0, retryAtMs: nowMs, error: { message: "it was held" }, isStarted: true };
  const retry = retryOf(progress, serial) ?? blank;
  const earlierMs = retry.hold?.untilMs === undefined ? 0 : retry.hold.untilMs - retry.hold.sinceMs;
  return withRetry(progress, { ...retry, hold: { sinceMs: nowMs - earlierMs } });
}

/** Returns the retries with the invocation's hold ended. Call it only if `isHeld`. */
export function withHoldEnded(progress: Progress, serial: number, nowMs: number): readonly Retry[] {
  const retry = retryOf(progress, serial) as Retry & { readonly hold: Hold };
  return withRetry(progress, { ...retry, hold: { sinceMs: retry.hold.sinceMs, untilMs: nowMs } });
}

/** When a timer that would stop the held invocation is tried next. A time that has come means that it fires (AHO1). */
export function postponedToMs(dueAtMs: number, { sinceMs, untilMs }: Hold, nowMs: number): number {
  const allowedMs = dueAtMs - sinceMs;
  if (allowedMs > POSTPONEMENT_MAX_MS) return dueAtMs; // AHO2
  const atMs = untilMs === undefined ? nowMs + Math.max(allowedMs, RETRY_MIN_MS) : untilMs + allowedMs;
  return Math.min(atMs, dueAtMs + POSTPONEMENT_MAX_MS);
}

/** Returns the retries with this timer postponed. That counts as no failure. */
export function withPostponedTimer(progress: Progress, serial: number, retryAtMs: number): readonly Retry[] {
  const failures = retryOf(progress, serial)?.failures ?? 0;
  const error = { message: "a deploy has delayed the invocation that the timer would stop" };
  return withRetry(progress, { serial, failures, retryAtMs, error, isStarted: false });
}
