/**
 * Estimates how many bytes a link should have in flight: those that cross in a round trip and one more second. That is
 * the _limit_. A _probe_ times how long the peer takes to acknowledge what is in flight at one moment.
 *
 * LB1. There is no limit until a probe is late, and none again once it has not been needed for a while.
 * LB2. The fastest probe stands for the round trip, so a distant peer is not taken for a slow one.
 */
import type { Clock } from "../../base/time/clock.js";

interface Probe {
  /** The number of its last message. */
  readonly seq: number;
  readonly bytes: number;
  readonly sentAtMs: number;
}

export type ProbeOutcome =
  /** Not acknowledged yet, and still in time. It says nothing. */
  | "pending"
  /** Not acknowledged yet, and late. The link is at most this fast, so it may lower the limit. */
  | "overdue"
  /** Acknowledged late. It has measured the link, so it sets the limit. */
  | "slow"
  /** Acknowledged in time. The link is at least this fast, so it may raise the limit. */
  | "fast";

const QUEUE_MS = 1_000;
const ROUND_TRIP_MAX_MS = 2_000;
/** Less than this is no backlog: if it is late, it was lost or the peer has stalled. */
export const LIMIT_MIN_BYTES = 4_096;
const LIMIT_VALID_MS = 10_000;

export function classifyProbe(hasArrived: boolean, isLate: boolean): ProbeOutcome {
  if (hasArrived) return isLate ? "slow" : "fast";
  return isLate ? "overdue" : "pending";
}

/** `fittingBytes` would have crossed in time at the probe's rate. */
export function limitAfter(outcome: ProbeOutcome, limitBytes: number, fittingBytes: number): number {
  switch (outcome) {
    case "pending":
      return limitBytes;
    case "overdue":
      return Math.min(limitBytes, fittingBytes);
    case "slow":
      return fittingBytes;
    case "fast":
      return Math.max(limitBytes, fittingBytes);
    default:
      return outcome satisfies never;
  }
}

export class LinkLimit {
  readonly #clock: Clock;
  #probe: Probe | null = null;
  #roundTripMs: number | null = null;
  #limitBytes = Infinity;
  /** When a probe was last late, or had at least half of the limit in flight. */
  #neededAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Infinity without a limit. */
  get bytes(): number {
    return this.#limitBytes;
  }

  get bytesPerSecond(): number {
    return (1_000 * this.#limitBytes) / this.#allowedMs;
  }

  /** Call it when the messages up to `seq` were written, and `bytes` are in flight. It may begin a probe. */
  written(seq: number, bytes: number, nowMs: number): void {
    if (this.#probe !== null) return;
    if (nowMs - this.#neededAtMs > LIMIT_VALID_MS) this.#limitBytes = Infinity; // LB1
    const isWorthTiming = bytes >= LIMIT_MIN_BYTES || (bytes > 0 && this.#roundTripMs === null);
    if (isWorthTiming) this.#probe = { seq, bytes, sentAtMs: nowMs };
  }

  /** Call it when the peer has acknowledged more. */
  acknowledged(acknowledgedSeq: number): void {
    if (this.#probe === null) return;
    const { seq, bytes, sentAtMs } = this.#probe;
    const nowMs = this.#clock.now();
    const tookMs = Math.max(1, nowMs - sentAtMs);
    const hasArrived = acknowledgedSeq >= seq;
    if (hasArrived) this.#endProbe(tookMs);
    if (bytes < LIMIT_MIN_BYTES) return;
    const isLate = tookMs > this.#allowedMs;
    if (isLate || bytes >= this.#limitBytes / 2) this.#neededAtMs = nowMs;
    const fittingBytes = Math.max(LIMIT_MIN_BYTES, (bytes * this.#allowedMs) / tookMs);
    this.#limitBytes = limitAfter(classifyProbe(hasArrived, isLate), this.#limitBytes, fittingBytes);
  }

  get #allowedMs(): number {
    return (this.#roundTripMs ?? 0) + QUEUE_MS;
  }

  /** At the lowest limit no queue explains a slow probe: the round trip has become longer. */
  #endProbe(tookMs: number): void {
    const knownMs = this.#limitBytes === LIMIT_MIN_BYTES ? null : this.#roundTripMs;
    this.#roundTripMs = Math.min(tookMs, knownMs ?? ROUND_TRIP_MAX_MS); // LB2
    this.#probe = null;
  }
}
