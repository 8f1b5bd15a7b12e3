/** The lanes that wait for one thing. */
import type { Clock } from "../base/time/clock.js";
import { afterYield } from "../base/time/yielding.js";
import type { Hindrance } from "../tree/protocol/post.js";

export class Wakers {
  readonly #wakes = new Set<() => void>();

  get isEmpty(): boolean {
    return this.#wakes.size === 0;
  }

  /** Fits a hindrance's `whenOver`. */
  readonly add = (wake: () => void): (() => void) => {
    this.#wakes.add(wake);
    return () => void this.#wakes.delete(wake);
  };

  /** Wakes them at the end of this event-loop iteration, because the caller may be in the middle of a change. */
  wakeSoon(clock: Clock): void {
    if (!this.isEmpty) clock.defer(() => this.wake());
  }

  wake(): void {
    const wakes = Array.from(this.#wakes);
    this.#wakes.clear();
    for (const wake of wakes) wake();
  }
}

/** The target's thread has worked for too long in this event-loop iteration. */
export const YIELDING: Hindrance = {
  kind: "busy",
  why: "it has waited too long behind earlier events",
  whenOver: (wake) => afterYield("event", wake),
};
