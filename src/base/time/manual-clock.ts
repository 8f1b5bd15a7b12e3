/**
 * What the runtime tells the clock of `testApp`, and which of its two times a timer gets. With any other clock, these
 * functions do what is ordinary.
 *
 * The date stands still, and jumps to the next due time during `pass`. The monotonic time is real. One time for all
 * would either expire every lease at each jump, or run a year of heartbeats. So ask what the timer waits for:
 *
 * - A time that the user has chosen, such as a delay, a sleep, a tick, `idleMs` or a retention: the date. Use `setAt`,
 *   `setDelay` and `intervalNow`, or `pollAt` if a poll finds the work.
 * - Users' code, which takes real time or waits for the date: whichever ends first. Use `setLimit` or `sleepForLimit`.
 * - The runtime itself, as a heartbeat, a lease or a resend does: real time. Use `setTimeout`, `sleep` or `pollPause`.
 *
 * `test/postgres/same-as-test-app.test.ts` checks the choice for every option that involves time.
 */
import type { Clock, Timer } from "./clock.js";

/** A running handler, executor or invoked promise. The date does not jump while it works. */
export interface UserWork {
  run<Result>(code: () => Result): Result;
  end(): void;
}

export interface ManualClock extends Clock {
  readonly isManual: true;
  /** Calls back when the date is `atMs`. The date does not stop for a chore, which runs at the next stop. */
  setAt(callback: () => void, atMs: number, isChore?: boolean): Timer;
  /** A pause after which the runtime's work goes on. If it is short, the date waits for it. */
  setSleep(callback: () => void, delayMs: number): Timer;
  /** A pause between two polls, which `pollAt` cuts short. */
  setPause(callback: () => void, delayMs: number): Timer;
  /** A limit on how long users' code runs. It ends when that much has passed, in real time or on the date. */
  setLimit(callback: () => void, delayMs: number): Timer;
  /** The polls will find something when the date is `atMs`. */
  pollAt(atMs: number): void;
  /** Once the signal has aborted, the work no longer counts, and the date waits for it only briefly. */
  beginWork(name: string, signal?: AbortSignal): UserWork;
  /** The test waits for something, such as `"run"` with this id, until the returned function is called. */
  watchWait(what: string, id: string): () => void;
}

export function isManual(clock: Clock): clock is ManualClock {
  return (clock as Partial<ManualClock>).isManual === true;
}

/** Returns the time by which long intervals are measured: the monotonic time, or the date of a manual clock. */
export function intervalNow(clock: Clock): number {
  return isManual(clock) ? clock.wallNow() : clock.now();
}

/** Sets a timer for a delay of the user's, in the time of `intervalNow`. */
export function setDelay(clock: Clock, callback: () => void, delayMs: number, isChore = false): Timer {
  if (!isManual(clock)) return clock.setTimeout(callback, delayMs);
  return clock.setAt(callback, clock.wallNow() + delayMs, isChore);
}

/** Sets a timer that limits how long users' code runs. */
export function setLimit(clock: Clock, callback: () => void, delayMs: number): Timer {
  return isManual(clock) ? clock.setLimit(callback, delayMs) : clock.setTimeout(callback, delayMs);
}

/** Announces what only a poll will find. Without `atMs`, it is there now. */
export function pollAt(clock: Clock, atMs = 0): void {
  if (isManual(clock) && atMs < Infinity) clock.pollAt(atMs);
}

/** Runs a user's function as work that lasts until its result has settled. */
export function runAsWork<Result>(
  clock: ManualClock,
  name: string,
  code: () => Result,
  signal?: AbortSignal,
): Promise<Awaited<Result>> {
  const work = clock.beginWork(name, signal);
  const result = work.run(async (): Promise<Awaited<Result>> => await code());
  return result.finally(() => work.end());
}

/** Makes the date wait for a promise of users' code. */
export function awaitAsWork<Value>(clock: Clock, name: string, promise: Promise<Value>): Promise<Value> {
  return isManual(clock) ? runAsWork(clock, name, () => promise) : promise;
}
