/** The timeouts of calls that all have the same limit. They expire in the order of the calls, so one timer serves them. */
import type { Clock, Timer } from "../../time/clock.js";

export interface Expiring {
  readonly startedAtMs: number;
  /** Its neighbours in the list. */
  earlier: Expiring | null;
  later: Expiring | null;
  /** Must remove it from the list. */
  expire(limitMs: number): void;
}

export class CallTimeouts {
  readonly #clock: Clock;
  readonly #limitMs: number;
  #first: Expiring | null = null;
  #last: Expiring | null = null;
  #timer: Timer | undefined;

  constructor(clock: Clock, limitMs: number) {
    this.#clock = clock;
    this.#limitMs = limitMs;
  }

  /** Takes a call that has just started. */
  add(call: Expiring): void {
    call.earlier = this.#last;
    if (this.#last === null) this.#first = call;
    else this.#last.later = call;
    this.#last = call;
    this.#timer ??= this.#clock.setTimeout(this.#expire, this.#limitMs);
  }

  /** Takes a call that is in the list. An empty list has no timer, and so keeps no process alive. */
  delete(call: Expiring): void {
    const { earlier, later } = call;
    if (earlier === null) this.#first = later;
    else earlier.later = later;
    if (later === null) this.#last = earlier;
    else later.earlier = earlier;
    call.earlier = call.later = null;
    if (this.#first !== null || this.#timer === undefined) return;
    this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  readonly #expire = (): void => {
    this.#timer = undefined;
    const nowMs = this.#clock.now();
    const dueAtMs = (): number => (this.#first?.startedAtMs ?? Infinity) + this.#limitMs;
    while (dueAtMs() <= nowMs) this.#first?.expire(this.#limitMs);
    if (this.#first !== null) this.#timer = this.#clock.setTimeout(this.#expire, Math.ceil(dueAtMs() - nowMs));
  };
}
