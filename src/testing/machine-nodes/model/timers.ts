/**
 * Imitates XState's scheduler for one machine of the model.
 *
 * XState keeps one handle for each id. A second timer with that id takes the handle, and either timer drops it when it
 * fires. A timer without the handle can no longer be cancelled.
 */
import type { Draft, Timer } from "./state.js";

export class Timers {
  readonly #draft: Draft;
  readonly #root: string;
  readonly #path: string;

  constructor(draft: Draft, root: string, path: string) {
    this.#draft = draft;
    this.#root = root;
    this.#path = path;
  }

  set(given: Pick<Timer, "id" | "target" | "event" | "delayMs">): void {
    const { state } = this.#draft;
    const delayMs = given.delayMs > 0 ? Math.ceil(given.delayMs) : 0;
    const timer = { ...given, path: this.#path, delayMs, dueAtMs: state.nowMs + delayMs, hasHandle: true };
    this.#dropHandle(given.id);
    state.timers = [...state.timers, timer].toSorted(
      (one, other) => one.dueAtMs - other.dueAtMs || this.#byPath(one, other),
    );
  }

  cancel(id: string): void {
    const { state } = this.#draft;
    state.timers = state.timers.filter((timer) => !this.#hasHandle(timer, id));
  }

  /** Call it when the timer fires. */
  remove(timer: Timer): void {
    const { state } = this.#draft;
    state.timers = state.timers.filter((each) => each !== timer);
    this.#dropHandle(timer.id);
  }

  #dropHandle(id: string | undefined): void {
    const { state } = this.#draft;
    state.timers = state.timers.map((timer) => (this.#hasHandle(timer, id) ? { ...timer, hasHandle: false } : timer));
  }

  #hasHandle(timer: Timer, id: string | undefined): boolean {
    return id !== undefined && timer.id === id && timer.path === this.#path && timer.hasHandle;
  }

  /** As in `RunMachines.timers`: the tested node first, and the others by path. */
  #byPath(one: Timer, other: Timer): number {
    if (one.path === other.path) return 0;
    if (other.path === this.#root) return 1;
    return one.path === this.#root || one.path < other.path ? -1 : 1;
  }
}
