/**
 * Paces the first starts of listed children, so that a long list does not block the process. A child is _held_ until
 * `takeSlices` yields it, which is called once in an event-loop iteration.
 */
import type { ChildControl } from "./child-control.js";
import type { SupervisorAction } from "./supervision.js";

const SLICE_CHILDREN = 50;

export class FirstStarts {
  #held = new Set<string>();
  readonly #awaited = { call: new Set<string>(), event: new Set<string>() };

  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  hold(id: string): void {
    this.#held.add(id);
  }

  /** Takes the ids of the latest list. */
  sort(ids: Iterable<string>): void {
    if (this.isEmpty) return;
    const listed = Array.from(ids).filter((id) => this.#held.has(id));
    this.#held = new Set([...listed, ...this.#held]);
  }

  hurry(id: string, by: "call" | "event"): void {
    if (this.#held.has(id)) this.#awaited[by].add(id);
  }

  forget(id: string): void {
    for (const ids of [this.#held, this.#awaited.call, this.#awaited.event]) ids.delete(id);
  }

  /**
   * Yields a slice in the list's order, and a slice of the children for which something waits. Calls come before events,
   * because one step may send an event to every child.
   */
  *takeSlices(): Generator<string> {
    yield* this.#takeSlice(this.#held);
    yield* this.#takeSlice(this.#awaited.call, this.#awaited.event);
  }

  *#takeSlice(...queues: readonly Set<string>[]): Generator<string> {
    let count = 0;
    for (const ids of queues) {
      for (const id of ids) {
        if (count++ === SLICE_CHILDREN) return;
        this.forget(id);
        yield id;
      }
    }
  }
}

/** Lets a held child start. It takes the last place, as if it had been declared only now. */
export function admit(children: ChildControl, id: string, nowMs: number): readonly SupervisorAction[] {
  const child = children.get(id);
  if (child?.isHeld !== true) return [];
  child.isHeld = false;
  children.order.forget(child);
  children.order.add(child);
  return children.settle(nowMs, child);
}
