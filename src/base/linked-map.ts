/**
 * A Map and a Set for queues that can get long, and from which any item may leave.
 *
 * V8 keeps the deleted entries of a Map or Set until it rehashes, and each new iterator steps over them. So taking the
 * first of 30,000 costs 30 times as much as taking the first of 1,000. Here it costs the same.
 */
import { type Linked, LinkedList } from "../../machines/state/linked-list.js";

/**
 * A deleted link has no item. After a rehash, V8's old table keeps its links until the next full collection, and must
 * not keep their items too.
 */
interface Link<Item> extends Linked<Link<Item>> {
  item: Item | undefined;
}

/** Items by key, in the order of their insertion. */
export class LinkedMap<Key, Item extends {}> {
  readonly #links = new Map<Key, Link<Item>>();
  readonly #order = new LinkedList<Link<Item>>();

  get size(): number {
    return this.#links.size;
  }

  /** The oldest item; undefined if there is none. */
  get first(): Item | undefined {
    return this.#order.first?.item;
  }

  /** The newest item; undefined if there is none. */
  get last(): Item | undefined {
    return this.#order.last?.item;
  }

  has(key: Key): boolean {
    return this.#links.has(key);
  }

  get(key: Key): Item | undefined {
    return this.#links.get(key)?.item;
  }

  /** Appends the item. If the key is present, the item takes the place of the earlier one. */
  set(key: Key, item: Item): void {
    const present = this.#links.get(key);
    if (present !== undefined) {
      present.item = item;
      return;
    }
    const link: Link<Item> = { item, previous: null, next: null };
    this.#order.add(link);
    this.#links.set(key, link);
  }

  /** Returns whether the key was present. */
  delete(key: Key): boolean {
    const link = this.#links.get(key);
    if (link === undefined) return false;
    const { previous } = link;
    this.#links.delete(key);
    this.#order.delete(link);
    link.item = undefined;
    // An iterator that is at this link continues from there.
    link.previous = previous;
    return true;
  }

  clear(): void {
    for (const key of this.#links.keys()) this.delete(key);
  }

  /** Yields the items, oldest first. Like a Map's iterator, it sees what is added or deleted meanwhile. */
  *[Symbol.iterator](): Generator<Item> {
    for (let link = this.#order.first; link !== null; link = this.#after(link)) yield link.item as Item;
  }

  #after(visited: Link<Item>): Link<Item> | null {
    let link: Link<Item> | null = visited;
    while (link !== null && link.item === undefined) link = link.previous;
    return link === null ? this.#order.first : link.next;
  }
}

/** Items in the order of their insertion. */
export class LinkedSet<Item extends {}> extends LinkedMap<Item, Item> {
  /** Appends the item. An item that is present keeps its place. */
  add(item: Item): void {
    this.set(item, item);
  }
}
