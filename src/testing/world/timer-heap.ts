/** Virtual timers in the order of their times and, at one time, of their arming. */
import { Heap } from "../../../machines/state/heap.js";

export interface Entry {
  readonly atMs: number;
  /** Order of arming, which breaks ties. */
  readonly order: number;
  /** Null once fired or cleared. */
  callback: (() => void) | null;
}

export class TimerHeap {
  readonly #heap = new Heap(isBefore);
  #order = 0;

  /** The `order` that the next entry will get. */
  get nextOrder(): number {
    return this.#order;
  }

  add(atMs: number, callback: () => void): Entry {
    const entry: Entry = { atMs, order: this.#order++, callback };
    this.#heap.add(entry);
    return entry;
  }

  /** Returns the first entry that has not been cleared. */
  peek(): Entry | undefined {
    while (this.#heap.first?.callback === null) this.pop();
    return this.#heap.first;
  }

  pop(): void {
    this.#heap.take();
  }
}

function isBefore(a: Entry, b: Entry): boolean {
  return a.atMs === b.atMs ? a.order < b.order : a.atMs < b.atMs;
}
