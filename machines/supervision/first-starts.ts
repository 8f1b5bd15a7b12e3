/**
 * Paces the first starts of listed children, so that a long list does not block the process. A child is _held_ until
 * `take` yields it. Each event-loop iteration may start a slice in the list's order, and another slice of the children
 * for which calls or events wait. Call `nextIteration` between iterations.
 */

const SLICE_CHILDREN = 50;

export class FirstStarts {
  #held = new Set<string>();
  readonly #awaited = { call: new Set<string>(), event: new Set<string>() };
  /** What is left of this iteration's slices. */
  readonly #left = { inOrder: SLICE_CHILDREN, awaited: SLICE_CHILDREN };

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

  nextIteration(): void {
    this.#left.inOrder = SLICE_CHILDREN;
    this.#left.awaited = SLICE_CHILDREN;
  }

  /** Yields the children that may start now. Calls come before events, because one step may send to every child. */
  *take(): Generator<string> {
    yield* this.#takeFrom(this.#held, "inOrder");
    yield* this.#takeFrom(this.#awaited.call, "awaited");
    yield* this.#takeFrom(this.#awaited.event, "awaited");
  }

  *#takeFrom(ids: Set<string>, slice: "inOrder" | "awaited"): Generator<string> {
    for (const id of ids) {
      if (this.#left[slice] === 0) return;
      this.#left[slice]--;
      this.forget(id);
      yield id;
    }
  }
}
