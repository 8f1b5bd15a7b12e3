/** Keeps the `limit` smallest of the items that are added, in memory proportional to the limit. */
export class Smallest<Item> {
  readonly #limit: number;
  readonly #compare: (left: Item, right: Item) => number;
  #items: Item[] = [];
  /** Once `limit` items are known, the largest of them. */
  #bound: Item | undefined;

  constructor(limit: number, compare: (left: Item, right: Item) => number) {
    this.#limit = limit;
    this.#compare = compare;
  }

  /** False if the item is certainly not among the smallest. */
  admits(item: Item): boolean {
    return this.#bound === undefined || this.#compare(item, this.#bound) < 0;
  }

  add(item: Item): void {
    if (!this.admits(item) || this.#items.push(item) < 2 * this.#limit) return;
    this.#items = this.sorted();
    this.#bound = this.#items.at(-1);
  }

  sorted(): Item[] {
    return this.#items.toSorted(this.#compare).slice(0, this.#limit);
  }
}
