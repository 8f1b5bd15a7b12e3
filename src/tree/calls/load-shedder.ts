/**
 * Tells a queue which waiting calls to skip. An overloaded queue would otherwise always start its oldest call, which has
 * no time left, so that every slot does useless work.
 *
 * The queue reports only on calls that had to wait. It asks `skips` only while another call can take the slot.
 *
 * LSH1. Nothing is skipped until a call has timed out after waiting. Skipping ends when a call need not wait, or when no
 *       call was lost for the length of a timeout.
 * LSH2. An operation needs the second longest of its latest durations, so one outlier changes nothing.
 * LSH3. Old durations are forgotten, because an operation whose calls are all skipped cannot show that it is quick again.
 * LSH4. A call that is cut off after running for most of its timeout may have hung, and gives no duration. Two such
 *       calls would otherwise have the whole queue skipped.
 */
import { rememberLatest } from "../../base/remember-latest.js";

export interface TimedCall {
  readonly name: string;
  readonly deadlineAtMs: number;
  /** The time that the call had left when it arrived. */
  readonly timeoutMs: number;
}

interface Durations {
  readonly latestMs: number[];
  measuredAtMs: number;
}

const NAMES_MAX = 256;
const DURATIONS_MAX = 16;
const KEPT_FOR_TIMEOUTS = 3;
/** A shorter wait, as a share of the timeout, is not why a call has timed out. */
const WAIT_SHARE_MIN = 0.1;
/** A call that was cut off is taken to need this many times as long as it ran. */
const CUT_OFF_FACTOR = 1.5;
const HUNG_SHARE = 0.5;
const MARGIN = { share: 0.1, maxMs: 250 };

export class LoadShedder {
  readonly #durations = new Map<string, Durations>();
  #shedsUntilMs = -Infinity;

  /** Notes how long a call took, without its wait. */
  took(name: string, durationMs: number, nowMs: number): void {
    const known = this.#durations.get(name);
    if (known === undefined)
      return rememberLatest(this.#durations, name, { latestMs: [durationMs], measuredAtMs: nowMs }, NAMES_MAX);
    known.measuredAtMs = nowMs;
    known.latestMs.push(durationMs);
    if (known.latestMs.length > DURATIONS_MAX) known.latestMs.shift();
  }

  /** Notes a timeout or a cancellation after the call has run for `ranMs`. Returns whether it was lost by waiting. */
  aborted(call: TimedCall, ranMs: number, nowMs: number): boolean {
    if (!isAtDeadline(call, nowMs)) return false;
    const mayHaveHung = ranMs > HUNG_SHARE * call.timeoutMs; // LSH4
    if (!mayHaveHung && ranMs > this.#neededMs(call, nowMs)) this.took(call.name, CUT_OFF_FACTOR * ranMs, nowMs);
    return this.timedOut(call, ranMs, nowMs);
  }

  /** As `aborted`, for work that goes on after the timeout, and is measured when it ends. */
  timedOut(call: TimedCall, ranMs: number, nowMs: number): boolean {
    if (call.timeoutMs - ranMs < WAIT_SHARE_MIN * call.timeoutMs) return false;
    this.#lost(call, nowMs); // LSH1
    return true;
  }

  /** Notes that a call has started without waiting. */
  caughtUp(): void {
    this.#shedsUntilMs = -Infinity; // LSH1
  }

  /** Decides whether the queue is to reject the call instead of starting it. */
  skips(call: TimedCall, nowMs: number): boolean {
    if (nowMs >= this.#shedsUntilMs) return false; // LSH1
    if (!isAtDeadline(call, nowMs + this.#neededMs(call, nowMs))) return false;
    this.#lost(call, nowMs);
    return true;
  }

  /** A call that has spent its time in an earlier queue arrives with a timeout that is shorter than one handler. */
  #lost(call: TimedCall, nowMs: number): void {
    const forMs = Math.max(call.timeoutMs, this.#neededMs(call, nowMs));
    this.#shedsUntilMs = Math.max(this.#shedsUntilMs, nowMs + forMs);
  }

  #neededMs({ name, timeoutMs }: TimedCall, nowMs: number): number {
    const known = this.#durations.get(name);
    if (known === undefined) return 0;
    const [longestMs = 0, neededMs = 0] = known.latestMs.toSorted((one, other) => other - one); // LSH2
    if (nowMs - known.measuredAtMs <= KEPT_FOR_TIMEOUTS * Math.max(timeoutMs, longestMs)) return neededMs;
    this.#durations.delete(name); // LSH3
    return 0;
  }
}

/** Allows for messages on their way: an answer must still reach the caller, who also cancels at its own deadline. */
export function isAtDeadline({ deadlineAtMs, timeoutMs }: Omit<TimedCall, "name">, atMs: number): boolean {
  return atMs >= deadlineAtMs - Math.min(timeoutMs * MARGIN.share, MARGIN.maxMs);
}
