/** A doubly linked list whose items hold their own links, so adding or deleting an item allocates nothing. */

/** The links of an item. An item is in at most one list at a time. */
export interface Linked<Item> {
  previous: Item | null;
  next: Item | null;
}

export class LinkedList<Item extends Linked<Item>> {
  #first: Item | null = null;
  #last: Item | null = null;

  get first(): Item | null {
    return this.#first;
  }

  get last(): Item | null {
    return this.#last;
  }

  get isEmpty(): boolean {
    return this.#first === null;
  }

  /** Appends an item that is in no list. */
  add(item: Item): void {
    item.previous = this.#last;
    if (this.#last === null) this.#first = item;
    else this.#last.next = item;
    this.#last = item;
  }

  /** Removes an item that is in this list, and clears its links. */
  delete(item: Item): void {
    const { previous, next } = item;
    if (previous === null) this.#first = next;
    else previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
    item.previous = item.next = null;
  }

  /** Returns the items, oldest first. The list may change while the copy is read. */
  toArray(): Item[] {
    const items: Item[] = [];
    for (let item = this.#first; item !== null; item = item.next) items.push(item);
    return items;
  }
}
