/**
 * How the roster's leader, during one raft term, finds out whose presence is over. Members renew theirs by reading the roster.
 *
 * RA14. A presence is ended only after its silence has passed since the latest read that this leader, or any before it, may have
 *       confirmed. From then on no read of that member is answered before the end is committed.
 */
import type { Presence } from "./roster.js";

export interface RollCallOptions {
  readonly nowMs: number;
  /** No former leader has confirmed a read that was asked after this, milliseconds. */
  readonly formerMs: number;
  readonly heartbeatMs: number;
  readonly silenceMs: number;
}

export class RollCall {
  readonly #options: RollCallOptions;
  readonly #heardMs = new Map<string, number>();
  /** Whose end was proposed. */
  readonly #ending = new Set<string>();
  /** Until then nobody is missed who could not be heard. */
  #excusedUntilMs: number;
  #lookedMs: number;

  constructor(options: RollCallOptions) {
    const { nowMs, formerMs, heartbeatMs, silenceMs } = options;
    this.#options = options;
    this.#lookedMs = nowMs;
    // After an outage of all, they connect again one by one.
    const wasOutage = nowMs - formerMs > silenceMs;
    this.#excusedUntilMs = nowMs + 2 * (wasOutage ? silenceMs : heartbeatMs);
  }

  /** Returns whether the member's read may be answered. */
  hear(member: string, nowMs: number): boolean {
    this.#heardMs.set(member, nowMs);
    return !this.#ending.has(member); // RA14
  }

  ending(member: string): void {
    this.#ending.add(member);
  }

  /** A presence of the member has begun or ended. */
  changed(member: string, nowMs: number): void {
    this.#ending.delete(member);
    this.#heardMs.set(member, nowMs);
  }

  /** Called at every heartbeat at least: a longer gap is a stall of the leader's own. */
  look(nowMs: number): void {
    const { silenceMs } = this.#options;
    if (nowMs - this.#lookedMs > silenceMs / 2) this.excuse(nowMs + silenceMs / 2);
    this.#lookedMs = nowMs;
  }

  excuse(untilMs: number): void {
    this.#excusedUntilMs = Math.max(this.#excusedUntilMs, untilMs);
  }

  /** When its end is to be proposed, milliseconds. */
  dueAtMs({ member, silenceMs, isOver }: Presence): number {
    if (isOver || this.#ending.has(member)) return Infinity;
    return Math.max(this.#excusedUntilMs, (this.#heardMs.get(member) ?? this.#options.formerMs) + silenceMs); // RA14
  }
}
