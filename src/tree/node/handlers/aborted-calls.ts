/**
 * Accounts for the calls that have timed out or were cancelled, for a parent with `requireProgress`. The parent sees
 * only what is pending at each report, so it misses short calls, and cannot tell a timeout from a cancellation.
 */
import type { NodeCore } from "../core/core.js";
import { isAtDeadline } from "../../calls/load-shedder.js";

export interface AbortedCall {
  readonly deadlineAtMs: number;
  /** The time that the call had left when it arrived. */
  readonly timeoutMs: number;
  /** The node's `progress` when the call arrived. */
  readonly progressAtArrival: number;
}

export class AbortedCalls {
  /** How often a handler has ended after a cancellation that left the node idle. */
  idleCancels = 0;
  readonly #core: NodeCore;
  /** Whether each cancelled call was the only pending one. */
  readonly #cancelled = new WeakMap<AbortedCall, boolean>();
  /** The node's `progress` to which the two sums belong. */
  #progress = 0;
  #timedOutMs = 0;
  #cancelledMs = 0;
  #countedUntilMs = -Infinity;

  constructor(core: NodeCore) {
    this.#core = core;
  }

  /** How long such calls were pending since the last progress. Time in which they overlapped counts once. */
  get stalledMs(): number {
    return this.#progress === this.#core.progress ? Math.round(this.#timedOutMs + this.#cancelledMs) : 0;
  }

  add(call: AbortedCall, isOnlyCall: boolean): void {
    const nowMs = this.#core.now();
    const isCancelled = !isAtDeadline(call, nowMs);
    if (isCancelled) this.#cancelled.set(call, isOnlyCall);
    if (call.progressAtArrival !== this.#core.progress) return;
    if (this.#progress !== this.#core.progress) this.#reset();
    const fromMs = Math.max(call.deadlineAtMs - call.timeoutMs, this.#countedUntilMs);
    this.#countedUntilMs = Math.max(fromMs, Math.min(nowMs, call.deadlineAtMs));
    if (isCancelled) this.#cancelledMs += this.#countedUntilMs - fromMs;
    else this.#timedOutMs += this.#countedUntilMs - fromMs;
  }

  /** A handler that ends after its cancellation shows that the cancelled calls did not hang. */
  handlerEnded(call: AbortedCall): void {
    const wasOnlyCall = this.#cancelled.get(call);
    if (wasOnlyCall === undefined) return;
    this.#cancelledMs = 0;
    if (wasOnlyCall) this.idleCancels++;
  }

  #reset(): void {
    this.#progress = this.#core.progress;
    this.#timedOutMs = 0;
    this.#cancelledMs = 0;
  }
}
