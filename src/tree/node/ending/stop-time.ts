/**
 * The time of a node's orderly stop, and the share of it that each step may use. The shortest deadline that anybody has
 * given counts, so a wait is woken when that changes.
 */
import { reserveMs } from "../../../base/time/reserve.js";
import type { NodeCore } from "../core/core.js";
import type { Hooks } from "../core/hooks.js";
import type { Patience } from "./shutdown.js";

export interface StopTimePort {
  readonly core: NodeCore;
  readonly hooks: Hooks | null;
}

export class StopTime {
  startedAtMs = 0;
  /** Infinity while nobody wants the end. */
  deadlineAtMs = Infinity;
  readonly #port: StopTimePort;
  readonly #waits = new Set<() => void>();

  constructor(port: StopTimePort) {
    this.#port = port;
  }

  /** Lets the stop end within this time from now, unless it must end sooner. */
  limit(timeoutMs: number): void {
    const deadlineAtMs = this.#port.core.now() + timeoutMs;
    if (deadlineAtMs >= this.deadlineAtMs) return;
    this.deadlineAtMs = deadlineAtMs;
    this.#port.hooks?.limit(timeoutMs - this.leaveMs);
    // What is woken may wait again.
    const waits = Array.from(this.#waits);
    for (const wake of waits) wake();
  }

  get leftMs(): number {
    return Math.max(0, this.deadlineAtMs - this.#port.core.now());
  }

  /** What is left for a child, which needs some time to answer. */
  get childMs(): number {
    const { leftMs } = this;
    return leftMs === Infinity ? Infinity : Math.max(0, leftMs - reserveMs(leftMs) - this.#hooksMs);
  }

  /** What is kept to take leave. */
  get leaveMs(): number {
    return reserveMs(this.deadlineAtMs - this.startedAtMs) / 2;
  }

  /** The last part of the time, which is for hooks: work and children have to be done before. */
  get #hooksMs(): number {
    return this.#port.hooks?.keptMs(this.deadlineAtMs - this.startedAtMs) ?? 0;
  }

  /** The time for work ends before the deadline, which leaves some for hooks, and to take leave. */
  get workEndsAtMs(): number {
    return this.deadlineAtMs - this.leaveMs - this.#hooksMs;
  }

  /** When this share of the whole time has passed. */
  atShare(share: number): number {
    return this.startedAtMs + share * (this.deadlineAtMs - this.startedAtMs);
  }

  /** A quarter of the time for work that was left at `fromMs`, counted from then. */
  quarterAfter(fromMs: number): number {
    return fromMs + (this.workEndsAtMs - fromMs) / 4;
  }

  /** For the last messages before the farewell. */
  get forLastWords(): Patience {
    return this.until(() => this.deadlineAtMs - this.leaveMs / 2);
  }

  until(deadlineAtMs: () => number): Patience {
    return { deadlineAtMs, wait: (callback, delayMs) => this.wait(callback, delayMs) };
  }

  /** Calls back after a time, or earlier when the deadline has changed or the node is over. Returns how to forget it. */
  wait(callback: () => void, delayMs: number): () => void {
    const wake = (): void => {
      forget();
      callback();
    };
    const forgetWait = this.#port.core.wait(wake, delayMs);
    const forget = (): void => {
      forgetWait();
      this.#waits.delete(wake);
    };
    this.#waits.add(wake);
    return forget;
  }
}
