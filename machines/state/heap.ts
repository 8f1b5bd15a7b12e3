/** A binary heap. */
export class Heap<Item> {
  readonly #items: Item[] = [];
  readonly #isBefore: (one: Item, other: Item) => boolean;

  constructor(isBefore: (one: Item, other: Item) => boolean) {
    this.#isBefore = isBefore;
  }

  get first(): Item | undefined {
    return this.#items[0];
  }

  add(item: Item): void {
    const items = this.#items;
    let place = items.length;
    for (
      let above = (place - 1) >> 1;
      place > 0 && this.#isBefore(item, items[above] as Item);
      above = (place - 1) >> 1
    ) {
      items[place] = items[above] as Item;
      place = above;
    }
    items[place] = item;
  }

  take(): Item | undefined {
    const items = this.#items;
    const first = items[0];
    const last = items.pop() as Item;
    if (items.length === 0) return first;
    let place = 0;
    for (let below = 1; below < items.length; below = 2 * place + 1) {
      if (below + 1 < items.length && this.#isBefore(items[below + 1] as Item, items[below] as Item)) below += 1;
      if (!this.#isBefore(items[below] as Item, last)) break;
      items[place] = items[below] as Item;
      place = below;
    }
    items[place] = last;
    return first;
  }
}
