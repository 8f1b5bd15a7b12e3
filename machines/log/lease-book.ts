/**
 * Tracks how long each lease has been silent, and reports those that have expired.
 *
 * Silence is measured in listening time: a counter that advances only while a host accepts and can receive requests. A host
 * calls `inherit` once, then `open` and `hear` as requests arrive, and `look` at `wakeAtMs`. It writes `silence` to the log
 * so that its successor continues the count.
 *
 * L6. A client trusts its lease until a little before its length is over, counted from when it sent the last request that
 *     was answered. A host ends the lease only after a whole length of listening time since the last request arrived.
 *     Listening time is measured on monotonic clocks, excludes stalls, outages and the gaps between hosts, and passes to
 *     the next host only through the log. It never exceeds real time, so no host ends a lease that its client trusts.
 *     For the former host's own process, the election counts as listening time too (L11).
 *     An ended lease stays ended.
 */
import { CLOCK_DRIFT } from "./holding.js";

/** The interval of `look`, in milliseconds. A host that is this much late has stalled, and has not read what arrived. */
const LOOK_MS = 1_000;

/** The first interval of a host that inherits leases. It doubles, so even a short-lived host logs most of its time. */
const FIRST_LOOK_MS = 25;

interface Lease {
  lengthMs: number;
  /** The listening time at which its last request arrived. */
  sinceMs: number;
  /** True until this host receives a request for it. */
  isInherited: boolean;
  isEnding: boolean;
  isBackdated?: true;
}

/** The part of the count that the log keeps. */
export interface Silence {
  /** Listening time so far, in milliseconds. */
  readonly listenedMs: number;
  /** For each silent lease, the listening time at which its silence began. */
  readonly sinceMs: ReadonlyMap<string, number>;
}

/** Until when a client is sure of its lease, by the clock that told when it first sent the request. */
export function leaseSureUntilMs(firstSentMs: number, lengthMs: number): number {
  return firstSentMs + lengthMs * (1 - CLOCK_DRIFT); // L6
}

export class LeaseBook {
  readonly #leases = new Map<string, Lease>();
  #lookedMs: number;
  #intervalMs = LOOK_MS;
  /** Listening time up to `#lookedMs`. */
  #listenedMs = 0;

  constructor(nowMs: number) {
    this.#lookedMs = nowMs;
  }

  get size(): number {
    return this.#leases.size;
  }

  /** When `look` is due, milliseconds; Infinity without leases. */
  get wakeAtMs(): number {
    return this.#leases.size === 0 ? Infinity : this.#lookedMs + this.#intervalMs;
  }

  /** The silence worth logging. Live clients renew after a third of the length, so they normally cause no write. */
  get silence(): Silence {
    const sinceMs = new Map<string, number>();
    for (const [id, lease] of this.#leases) {
      if (lease.isInherited || this.#isOverdue(lease)) sinceMs.set(id, lease.sinceMs);
    }
    return { listenedMs: this.#listenedMs, sinceMs };
  }

  /** The leases that had been silent for half of their length at the last look. */
  get overdue(): readonly string[] {
    return [...this.#leases].flatMap(([id, lease]) => (this.#isOverdue(lease) ? [id] : []));
  }

  /** Takes over the leases in the log, given by id and length, and the silence that earlier hosts logged. */
  inherit(lengths: ReadonlyMap<string, number>, { listenedMs, sinceMs }: Silence, nowMs: number): void {
    this.#lookedMs = nowMs;
    this.#listenedMs = listenedMs;
    for (const [id, lengthMs] of lengths) {
      this.#leases.set(id, { lengthMs, sinceMs: sinceMs.get(id) ?? listenedMs, isInherited: true, isEnding: false });
    }
    if (lengths.size > 0) this.#intervalMs = FIRST_LOOK_MS;
  }

  /** Adds the time before `inherit` in which an inherited lease is known to have been silent. */
  backdate(id: string, silentMs: number): void {
    const lease = this.#leases.get(id);
    if (lease?.isInherited !== true) return;
    lease.sinceMs -= silentMs;
    lease.isBackdated = true;
  }

  /** A lease was opened. */
  open(id: string, lengthMs: number, nowMs: number): void {
    if (this.#leases.size === 0) this.#lookedMs = nowMs;
    this.#leases.set(id, { lengthMs, sinceMs: this.#listenedAt(nowMs), isInherited: false, isEnding: false });
  }

  /** A request has arrived. Returns false for a lease that is unknown or has come to its end: the answer must say so. */
  hear(id: string, nowMs: number): boolean {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.isEnding) return false; // L6
    lease.sinceMs = this.#listenedAt(nowMs);
    lease.isInherited = false;
    return true;
  }

  /** It is kept for longer from now on; the log says so already. */
  lengthen(id: string, lengthMs: number): void {
    const lease = this.#leases.get(id);
    if (lease !== undefined) lease.lengthMs = Math.max(lease.lengthMs, lengthMs);
  }

  /** The host could not receive requests until now, so the time since the last look does not count. */
  excuse(nowMs: number): void {
    this.#lookedMs = nowMs; // L6
  }

  /** Returns the leases whose time is over: from now on they are ended, whatever arrives. */
  look(nowMs: number): readonly string[] {
    const hasStalled = nowMs - this.#lookedMs > 2 * LOOK_MS;
    if (!hasStalled) this.#listenedMs += nowMs - this.#lookedMs; // L6
    this.#lookedMs = nowMs;
    this.#intervalMs = Math.min(2 * this.#intervalMs, LOOK_MS);
    const over: string[] = [];
    for (const [id, lease] of this.#leases) {
      if (lease.isBackdated && lease.isInherited) this.#lookAtEndOf(lease);
      if (lease.isEnding || this.#listenedMs - lease.sinceMs <= lease.lengthMs) continue;
      lease.isEnding = true;
      over.push(id);
    }
    return over;
  }

  /** It is not in the log any more. */
  forget(id: string): void {
    this.#leases.delete(id);
  }

  /** A failover waits for this lease, so it should not end a whole interval late. */
  #lookAtEndOf({ sinceMs, lengthMs }: Lease): void {
    const leftMs = sinceMs + lengthMs - this.#listenedMs;
    if (leftMs >= 0) this.#intervalMs = Math.min(this.#intervalMs, leftMs + FIRST_LOOK_MS);
  }

  #isOverdue({ sinceMs, lengthMs }: Lease): boolean {
    return this.#listenedMs - sinceMs > lengthMs / 2;
  }

  /** If the next look discards the interval, the result lies in the future, which only delays an expiry. */
  #listenedAt(nowMs: number): number {
    return this.#listenedMs + Math.min(nowMs - this.#lookedMs, 2 * LOOK_MS);
  }
}
