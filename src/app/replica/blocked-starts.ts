/**
 * Tells a start that waits for other code from one that is only slow. A slow start has a timer, a request, a socket or a
 * program of its own, and `async_hooks` reports those. The hook slows every promise, so it is on only during starts.
 */
import { AsyncLocalStorage, createHook } from "node:async_hooks";
import type { Clock, Timer } from "../../base/time/clock.js";

/** How long all starts must have been idle, in milliseconds. */
const IDLE_MS = 400;

interface Start {
  readonly isNested: boolean;
  /** The ids of the asynchronous resources that it has created, and that still exist. */
  readonly resources: Set<number>;
}

export class BlockedStarts {
  readonly #clock: Clock;
  readonly #blocked: () => void;
  readonly #starts = new Set<Start>();
  readonly #current = new AsyncLocalStorage<Start>();
  readonly #hook = createHook({ init: (id, type) => this.#created(id, type), destroy: (id) => this.#destroyed(id) });
  #timer: Timer | null = null;
  /** Whether any start has done something since the last check. */
  #hasProgressed = false;

  /** Calls `blocked` repeatedly while all unfinished starts are nested and idle. */
  constructor(clock: Clock, blocked: () => void) {
    this.#clock = clock;
    this.#blocked = blocked;
  }

  async run<Result>(isNested: boolean, starter: () => Promise<Result>): Promise<Result> {
    const start: Start = { isNested, resources: new Set() };
    this.#starts.add(start);
    this.#hasProgressed = this.#timer !== null;
    this.#timer ??= this.#checkLater();
    this.#hook.enable();
    try {
      return await this.#current.run(start, starter);
    } finally {
      this.#starts.delete(start);
      this.#hasProgressed = true;
      if (this.#starts.size === 0) this.stop();
    }
  }

  /** A starter that never returns must not keep the hook on. */
  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#hook.disable();
    this.#current.disable();
  }

  #created(id: number, type: string): void {
    const start = type === "PROMISE" ? undefined : this.#current.getStore();
    if (start !== undefined && this.#starts.has(start)) start.resources.add(id);
  }

  #destroyed(id: number): void {
    for (const { resources } of this.#starts) {
      const wasOwn = resources.delete(id);
      this.#hasProgressed ||= wasOwn;
    }
  }

  #checkLater(): Timer {
    return this.#clock.setTimeout(() => this.#check(), IDLE_MS);
  }

  #check(): void {
    const areIdle = [...this.#starts].every(({ isNested, resources }) => isNested && resources.size === 0);
    const isBlocked = areIdle && !this.#hasProgressed;
    this.#hasProgressed = false;
    this.#timer = this.#checkLater();
    if (isBlocked) this.#blocked();
  }
}
