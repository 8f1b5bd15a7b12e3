/**
 * Lets a task that was interrupted repeatedly run alone in its node, across all of the node's workers.
 *
 * The root gives such a task all slots of one worker, but handlers that started earlier and those of other workers would
 * still die with it. So it waits here until they have ended, and later tasks wait behind it. Both waits are bounded by
 * its `aloneMs`, because handlers may wait for each other. Call `enter` before a handler starts and `leave` after it.
 */
import type { Clock, Timer } from "../../base/time/clock.js";

export interface Isolated {
  /** Undefined for an ordinary task. */
  readonly aloneMs: number | undefined;
  /** Called if the task still runs after `aloneMs`. */
  shared(): void;
}

export class Isolation {
  readonly #clock: Clock;
  readonly #waiting = new Map<Isolated, (isEntered: boolean) => void>();
  #running = 0;
  #alone: Isolated | null = null;
  /** Ends the turn of the task that is alone, or else the wait of the first in line. */
  #timer: Timer | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns true if the task may start at once. The promise resolves to false if `giveUp` came first. */
  enter(task: Isolated, isExempt: boolean): true | Promise<boolean> {
    if (isExempt || (task.aloneMs === undefined && this.#alone === null && this.#waiting.size === 0)) {
      this.#running += 1;
      return true;
    }
    return new Promise((resolve) => {
      this.#waiting.set(task, resolve);
      this.#advance();
    });
  }

  /** Does nothing unless the task is waiting. */
  giveUp(task: Isolated): void {
    const [first] = this.#waiting.keys();
    this.#waiting.get(task)?.(false);
    if (!this.#waiting.delete(task)) return;
    if (task === first && this.#alone === null) this.#stopTimer();
    this.#advance();
  }

  leave(task: Isolated): void {
    this.#running -= 1;
    if (task === this.#alone) this.#open();
    else if (this.#waiting.size > 0) this.#advance();
  }

  #advance(): void {
    for (const task of this.#waiting.keys()) {
      if (this.#alone !== null) return;
      if (task.aloneMs !== undefined && this.#running > 0) {
        this.#timer ??= this.#clock.setTimeout(() => this.#start(task), task.aloneMs);
        return;
      }
      this.#start(task);
    }
  }

  #start(task: Isolated): void {
    this.#waiting.get(task)?.(true);
    this.#waiting.delete(task);
    this.#running += 1;
    if (task.aloneMs === undefined) return;
    this.#stopTimer();
    this.#alone = task;
    this.#timer = this.#clock.setTimeout(() => {
      task.shared();
      this.#open();
    }, task.aloneMs);
  }

  #open(): void {
    this.#stopTimer();
    this.#alone = null;
    this.#advance();
  }

  #stopTimer(): void {
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
  }
}
