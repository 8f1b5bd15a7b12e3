/** Moves the date of a `testApp` from one due time to the next. */
import { WaitTimeoutError } from "../../base/errors.js";
import type { TestClock } from "./test-clock.js";
import { nextTurn, unfakedClock } from "../world/unfaked-clock.js";
import { dateOf, SLOW_CODE_MS, type Warnings } from "./warnings.js";

/** How long one handler may hold a pass up, in real milliseconds. */
const HANDLER_MAX_MS = 10_000;
/** How long all work of one date may take, in real milliseconds. */
const DATE_MAX_MS = 60_000;
/** How often a pass that waits for a handler checks whether something has fallen due, in real milliseconds. */
const CHECK_MS = 20;

export interface Pass {
  readonly clock: TestClock;
  readonly targetMs: number;
  readonly warnings: Warnings;
  readonly signal: AbortSignal;
}

/** @throws WaitTimeoutError, the signal's reason */
export async function passUntil(pass: Pass): Promise<void> {
  const { clock, targetMs } = pass;
  const startedMs = unfakedClock.now();
  while (clock.wallNow() < targetMs) {
    await untilFree(pass, startedMs);
    // Such work may have expired or been cancelled by the end of the pass.
    await pass.warnings.reportUnrunnable();
    await untilFree(pass, startedMs);
    clock.moveTo(Math.min(clock.nextDueMs, targetMs));
  }
  // Retention is applied by a poll.
  clock.pollAt(targetMs);
  await untilFree(pass, startedMs);
  await pass.warnings.reportUnrunnable();
}

/** Resolves when the runtime is idle, and users' code lets the date move on or the pass end. */
async function untilFree({ clock, targetMs, warnings, signal }: Pass, passStartedMs: number): Promise<void> {
  const startedMs = unfakedClock.now();
  for (;;) {
    // In a turn of its own, no promise reaction of the runtime is pending.
    await nextTurn();
    signal.throwIfAborted();
    const nowMs = unfakedClock.now();
    if (nowMs - startedMs > DATE_MAX_MS) throw neverIdle(clock);
    if (clock.isBusy || clock.pollIfDue()) continue;
    const { nextDueMs } = clock;
    const holder = clock.work.holderOf(nextDueMs <= targetMs ? nextDueMs : Infinity);
    if (holder === undefined || clock.isBehind) return;
    const heldMs = nowMs - Math.max(holder.since.realMs, passStartedMs);
    if (heldMs >= HANDLER_MAX_MS)
      throw new WaitTimeoutError(`the end of ${holder.name}`, HANDLER_MAX_MS, whyHeld(clock));
    if (heldMs >= SLOW_CODE_MS) warnings.waits(holder.name, `pass waits for ${holder.name}: ${whyHeld(clock)}`);
    await clock.work.changed(CHECK_MS);
  }
}

function whyHeld(clock: TestClock): string {
  return `the date is ${dateOf(clock)}, and cannot jump while that code runs; if it awaits a fake timer, advance that timer; to make code slow on the date, let it await the result of a delayed task`;
}

function neverIdle(clock: TestClock): Error {
  const why = "look for a cycle of timers, messages or tasks without a delay";
  return new WaitTimeoutError(`the end of the work that is due at ${dateOf(clock)}`, DATE_MAX_MS, why);
}
