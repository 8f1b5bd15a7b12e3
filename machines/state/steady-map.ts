/**
 * A map for keys that come and go: locks, leases, waiters.
 *
 * A JavaScript Map in V8 looks through every earlier deletion of a key to find that it is gone: 60 µs for one busy key
 * among 9,000. Here such keys stay in the Map, without a value, and are swept out a few at a time.
 */
import { type Linked, LinkedList } from "./linked-list.js";

/** Never used again after its end: whoever stands on it while the map changes still finds the way on. */
interface Slot<Value> extends Linked<Slot<Value>> {
  readonly key: string;
  /** Undefined once it has ended. */
  value: Value | undefined;
  readonly since: number;
}

/** An ended slot keeps those alive that followed it, so none stays for long. */
const ENDED_MAX = 32;

export class SteadyMap<Value extends {} | null> {
  readonly #slots = new Map<string, Slot<Value>>();
  #ended: string[] = [];
  readonly #order = new LinkedList<Slot<Value>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: string): Value | undefined {
    return this.#slots.get(key)?.value;
  }

  /** `since` stays with a key that is new, until it is deleted. */
  set(key: string, value: Value, since = 0): void {
    const present = this.#slots.get(key);
    if (present?.value === undefined) this.#append(key, value, since);
    else present.value = value;
  }

  delete(key: string): void {
    const slot = this.#slots.get(key);
    if (slot?.value === undefined) return;
    slot.value = undefined;
    const { next } = slot;
    this.#order.delete(slot);
    // An iterator may be at this slot.
    slot.next = next;
    this.#size -= 1;
    if (this.#ended.push(key) > ENDED_MAX) this.#tidy();
  }

  /** In the order in which the keys were first set. The map may change meanwhile. */
  *[Symbol.iterator](): Iterator<readonly [key: string, value: Value]> {
    for (let slot = this.#order.first; slot !== null; slot = slot.next) {
      if (slot.value !== undefined) yield [slot.key, slot.value];
    }
  }

  /** The keys from `start` on, or from the first or last one if there is no such key. The map must not change meanwhile. */
  *keysFrom(start: string | null, isBackward: boolean): Iterable<string> {
    const given = start === null ? undefined : this.#slots.get(start);
    let slot = given?.value === undefined ? (isBackward ? this.#order.last : this.#order.first) : given;
    for (; slot !== null; slot = isBackward ? slot.previous : slot.next) yield slot.key;
  }

  /** As the iterator, with `since`. */
  *dated(): Iterable<{ readonly key: string; readonly value: unknown; readonly since: number }> {
    for (let slot = this.#order.first; slot !== null; slot = slot.next) if (slot.value !== undefined) yield slot;
  }

  #append(key: string, value: Value, since: number): void {
    const slot: Slot<Value> = { key, value, since, next: null, previous: null };
    this.#order.add(slot);
    this.#slots.set(key, slot);
    this.#size += 1;
  }

  #tidy(): void {
    for (const key of this.#ended) if (this.get(key) === undefined) this.#slots.delete(key);
    this.#ended = [];
  }
}
