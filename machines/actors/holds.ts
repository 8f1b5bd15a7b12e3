/**
 * Keeps a deploy from timing out work that it has not let run. A host that stops starts no promise, and a replica that
 * starts runs none yet, but the actor's timers go on.
 *
 * A _hold_ is the time for which a deploy has kept one invocation from running. It is stored with the actor, because it
 * usually ends on another host.
 *
 * AHO1. A timer that would stop a held invocation is postponed by the length of the hold.
 * AHO2. That concerns only a timer that was due within `POSTPONEMENT_MAX_MS` of the hold's beginning, and it is never
 *       postponed by more than that. So a distant deadline stays exact, and an outage revives no work.
 * AHO3. A timer that outlasts a held invocation inherits its hold, and is postponed if it would stop a later invocation.
 *       No other timer is postponed.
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

/** Returns the retries in which this timer has inherited the holds of invocations that end now (AHO3). */
export function withInheritedHolds(
  progress: Progress,
  { serial, dueAtMs }: Progress["timers"][number],
  holds: readonly Hold[],
  nowMs: number,
): readonly Retry[] {
  const near = holds.filter(({ sinceMs }) => dueAtMs - sinceMs <= POSTPONEMENT_MAX_MS); // AHO2
  if (near.length === 0) return progress.retries;
  const blank: Retry = { serial, failures: 0, retryAtMs: dueAtMs, error: { message: "it was held" }, isStarted: true };
  const retry = retryOf(progress, serial) ?? blank;
  const ended = near.map(({ sinceMs, untilMs = nowMs }): Hold => ({ sinceMs, untilMs }));
  return withRetry(progress, { ...retry, hold: [...ended, ...(retry.hold ? [retry.hold] : [])].reduce(joinHolds) });
}

/** Returns one hold that ends with the later of the two, and is as long as both. An overlap counts once. */
export function joinHolds(one: Hold, other: Hold): Hold {
  const [first, second] = one.sinceMs <= other.sinceMs ? [one, other] : [other, one];
  if (first.untilMs === undefined || first.untilMs >= (second.untilMs ?? Infinity)) return first;
  const gapMs = Math.max(0, second.sinceMs - first.untilMs);
  return { ...second, sinceMs: first.sinceMs + gapMs };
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
  const { failures = 0, hold } = retryOf(progress, serial) ?? {};
  const error = { message: "a deploy has delayed the invocation that the timer would stop" };
  return withRetry(progress, { serial, failures, retryAtMs, error, isStarted: false, ...(hold && { hold }) });
}
