/** A first-in, first-out queue that drops its oldest items when it exceeds a size in bytes. It always keeps the newest. */
export class BoundedQueue<Item extends { readonly bytes: number }> {
  readonly #bytesMax: number;
  #items: Item[] = [];
  /** Index of the oldest item. `Array.shift` would copy a long array on each call. */
  #head = 0;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get size(): number {
    return this.#items.length - this.#head;
  }

  get first(): Item | undefined {
    return this.#items[this.#head];
  }

  push(item: Item): void {
    this.#items.push(item);
    this.#bytes += item.bytes;
    while (this.#bytes > this.#bytesMax && this.size > 1) this.shift();
  }

  shift(): Item | undefined {
    const item = this.first;
    if (item === undefined) return undefined;
    this.#bytes -= item.bytes;
    if (++this.#head * 2 >= this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  /** Removes the oldest items that together fit into `bytesMax`, and at least one if there is any. */
  take(bytesMax: number): readonly Item[] {
    const taken: Item[] = [];
    let bytes = 0;
    for (let item = this.first; item !== undefined; item = this.first) {
      bytes += item.bytes;
      if (bytes > bytesMax && taken.length > 0) break;
      taken.push(item);
      this.shift();
    }
    return taken;
  }

  /** Returns items that `take` removed to the front. */
  putBack(items: readonly Item[]): void {
    const all = [...items, ...this.take(Infinity)];
    for (const item of all) this.push(item);
  }
}
