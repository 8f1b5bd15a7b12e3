/** Virtual timers in the order of their times and, at one time, of their arming. */

export interface Entry {
  readonly atMs: number;
  /** Order of arming, which breaks ties. */
  readonly order: number;
  /** Null once fired or cleared. */
  callback: (() => void) | null;
}

export class TimerHeap {
  readonly #heap: Entry[] = [];
  #order = 0;

  /** The `order` that the next entry will get. */
  get nextOrder(): number {
    return this.#order;
  }

  add(atMs: number, callback: () => void): Entry {
    const entry: Entry = { atMs, order: this.#order++, callback };
    this.#heap.push(entry);
    siftUp(this.#heap, this.#heap.length - 1);
    return entry;
  }

  /** Returns the first entry that has not been cleared. */
  peek(): Entry | undefined {
    while (this.#heap[0]?.callback === null) this.pop();
    return this.#heap[0];
  }

  pop(): void {
    const last = this.#heap.pop();
    if (last === undefined || this.#heap.length === 0) return;
    this.#heap[0] = last;
    siftDown(this.#heap);
  }
}

function isBefore(a: Entry, b: Entry): boolean {
  return a.atMs === b.atMs ? a.order < b.order : a.atMs < b.atMs;
}

function siftUp(heap: Entry[], start: number): void {
  let index = start;
  while (index > 0) {
    const parent = (index - 1) >> 1;
    if (!isBefore(heap[index] as Entry, heap[parent] as Entry)) return;
    swap(heap, index, parent);
    index = parent;
  }
}

function siftDown(heap: Entry[]): void {
  let index = 0;
  while (true) {
    let least = index;
    for (const child of [2 * index + 1, 2 * index + 2]) {
      if (child < heap.length && isBefore(heap[child] as Entry, heap[least] as Entry)) least = child;
    }
    if (least === index) return;
    swap(heap, index, least);
    index = least;
  }
}

function swap(heap: Entry[], a: number, b: number): void {
  [heap[a], heap[b]] = [heap[b] as Entry, heap[a] as Entry];
}
