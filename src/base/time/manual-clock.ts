/**
 * What the runtime tells the clock of `testApp`. Its monotonic time is real, so heartbeats, leases and the timeouts of
 * calls work as ever. Its date stands still, and jumps to the next due time when the application is idle.
 *
 * With any other clock, these functions do what is ordinary.
 */
import type { Clock, Timer } from "./clock.js";

/** A running handler, executor or invoked promise. The date does not move while it works. */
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
  beginWork(name: string): UserWork;
}

export function isManual(clock: Clock): clock is ManualClock {
  return (clock as Partial<ManualClock>).isManual === true;
}

/** Returns the time by which long intervals are measured: the monotonic time, or the date of a manual clock. */
export function intervalNow(clock: Clock): number {
  return isManual(clock) ? clock.wallNow() : clock.now();
}

/** Sets a timer for a delay of the user's, in the time of `intervalNow`. */
export function setDelay(clock: Clock, callback: () => void, delayMs: number): Timer {
  return isManual(clock) ? clock.setAt(callback, clock.wallNow() + delayMs) : clock.setTimeout(callback, delayMs);
}

/** Sets a timer that limits how long users' code runs. */
export function setLimit(clock: Clock, callback: () => void, delayMs: number): Timer {
  return isManual(clock) ? clock.setLimit(callback, delayMs) : clock.setTimeout(callback, delayMs);
}

/** Announces what only a poll will find. Without `atMs`, it is there now. */
export function pollAt(clock: Clock, atMs = 0): void {
  if (isManual(clock) && atMs < Infinity) clock.pollAt(atMs);
}

/** Runs a user's function as work that lasts until its result has settled, or until `abandoned` aborts. */
export function runAsWork<Result>(
  clock: ManualClock,
  name: string,
  code: () => Result,
  abandoned?: AbortSignal,
): Promise<Awaited<Result>> {
  const work = clock.beginWork(name);
  abandoned?.addEventListener("abort", () => work.end());
  const result = work.run(async (): Promise<Awaited<Result>> => await code());
  return result.finally(() => work.end());
}
