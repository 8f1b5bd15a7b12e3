import { LinkedMap } from "../../base/linked-map.js";

/**
 * Items by id in the order of their insertion, for many that come and go.
 *
 * Mostly there is one item or none: it stands alone, because a Map whose last entry goes is made anew by V8 (decision 32).
 */
export class Registry<Item extends {}, Id = string> {
  /** The oldest one, if it came when there was no other. */
  #first: Item | null = null;
  #firstId: Id | null = null;
  /** Counts those that stood alone. */
  #turn = 0;
  /** Those that came while there were others. */
  #others: LinkedMap<Id, Item> | null = null;

  get size(): number {
    return (this.#first === null ? 0 : 1) + (this.#others?.size ?? 0);
  }

  get(id: Id): Item | undefined {
    if (this.#first !== null && this.#firstId === id) return this.#first;
    return this.#others?.get(id);
  }

  /** Adds an item under an id that is not there. */
  add(id: Id, item: Item): void {
    if (this.size > 0) return (this.#others ??= new LinkedMap()).set(id, item);
    this.#turn++;
    this.#first = item;
    this.#firstId = id;
  }

  /** Returns whether it was there. */
  delete(id: Id): boolean {
    if (this.#first === null || this.#firstId !== id) return this.#others?.delete(id) === true;
    this.#first = null;
    this.#firstId = null;
    return true;
  }

  /** What is added or deleted meanwhile is seen as by a Map's iterator. */
  *values(): Generator<Item> {
    let turn = -1;
    // When all had gone, another one came to stand alone: it is older than those that came after it.
    while (turn !== this.#turn) {
      turn = this.#turn;
      if (this.#first !== null) yield this.#first;
      for (const item of this.#others ?? []) {
        if (turn !== this.#turn) break;
        yield item;
      }
    }
  }
}
