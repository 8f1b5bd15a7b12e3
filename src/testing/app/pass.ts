/** Moves the date of a `testApp` from one due time to the next. */
import { setImmediate } from "node:timers/promises";
import { Deadline } from "../../base/async/deadline.js";
import { WaitTimeoutError } from "../../base/errors.js";
import type { TestClock } from "./test-clock.js";
import { unfakedClock } from "./unfaked-clock.js";

/** How long one handler may hold the date up, in real milliseconds. */
const HANDLER_MAX_MS = 10_000;
/** How long all work of one date may take, in real milliseconds. */
const DATE_MAX_MS = 60_000;

/** @throws WaitTimeoutError, the signal's reason */
export async function passUntil(clock: TestClock, targetMs: number, signal: AbortSignal): Promise<void> {
  // Retention is applied by a poll.
  clock.pollAt(targetMs);
  await untilIdle(clock, signal);
  while (clock.wallNow() < targetMs) {
    clock.moveTo(Math.min(clock.nextDueMs, targetMs));
    await untilIdle(clock, signal);
  }
}

async function untilIdle(clock: TestClock, signal: AbortSignal): Promise<void> {
  const startedMs = unfakedClock.now();
  const busySince = new Map<object, number>();
  for (;;) {
    // In a turn of its own, no promise reaction of the runtime is pending.
    await setImmediate();
    signal.throwIfAborted();
    const nowMs = unfakedClock.now();
    if (nowMs - startedMs > DATE_MAX_MS) throw neverIdle(clock);
    if (clock.isBusy || clock.pollIfDue()) continue;
    const { busy } = clock.work;
    if (busy === undefined) return;
    const sinceMs = busySince.get(busy) ?? nowMs;
    busySince.set(busy, sinceMs);
    const timeoutMs = Math.max(1, sinceMs + HANDLER_MAX_MS - nowMs);
    using deadline = new Deadline({ clock: unfakedClock, timeoutMs, signal, timedOut: () => hangs(clock, busy.name) });
    await deadline.race(clock.work.changed());
  }
}

function hangs(clock: TestClock, name: string): Error {
  const why = `pass waits for it, so the date stays at ${dateOf(clock)}; its own timers are real, and do not follow that date`;
  return new WaitTimeoutError(`the end of ${name}`, HANDLER_MAX_MS, why);
}

function neverIdle(clock: TestClock): Error {
  const why = "look for a cycle of timers, messages or tasks without a delay";
  return new WaitTimeoutError(`the end of the work that is due at ${dateOf(clock)}`, DATE_MAX_MS, why);
}

function dateOf(clock: TestClock): string {
  return new Date(clock.wallNow()).toISOString();
}
