/** The changes of one watch session that its caller has not confirmed, oldest first. */

/** What a change takes in memory besides its data. */
const CHANGE_BYTES = 256;
/** The caller passes a whole answer to its readers at once, so it must be well below what they may fall behind. */
export const ANSWER_CHANGES_MAX = 256;

/** Reads a change. Live and durable actors send theirs in different shapes. */
export interface ChangeFormat<Change> {
  readonly positionOf: (change: Change) => number;
  readonly bytesOf: (change: Change) => number;
}

export class ChangeBuffer<Change extends {}> {
  readonly #format: ChangeFormat<Change>;
  /** The slots before `#first` are empty. Removing them at each poll would copy a long backlog again and again. */
  #slots: (Change | undefined)[] = [];
  #first = 0;
  #dataBytes = 0;

  constructor(format: ChangeFormat<Change>) {
    this.#format = format;
  }

  get size(): number {
    return this.#slots.length - this.#first;
  }

  get dataBytes(): number {
    return this.#dataBytes;
  }

  get heapBytes(): number {
    return this.#dataBytes + this.size * CHANGE_BYTES;
  }

  add(change: Change): void {
    this.#slots.push(change);
    this.#dataBytes += this.#format.bytesOf(change);
  }

  /** Removes the changes up to and including a position. */
  confirm(position: number): void {
    const { positionOf, bytesOf } = this.#format;
    for (let change = this.#slots[this.#first]; change !== undefined; change = this.#slots[this.#first]) {
      if (positionOf(change) > position) break;
      this.#dataBytes -= bytesOf(change);
      this.#slots[this.#first] = undefined;
      this.#first++;
    }
    if (this.#first < this.size) return;
    this.#slots.splice(0, this.#first);
    this.#first = 0;
  }

  /** Returns the oldest change, and the following ones while each `fits` beside those before it. All stay in the buffer. */
  answer(fits: (takenBytes: number, nextBytes: number) => boolean): { changes: Change[]; bytes: number } {
    const changes: Change[] = [];
    let bytes = 0;
    while (changes.length < ANSWER_CHANGES_MAX) {
      const change = this.#slots[this.#first + changes.length];
      if (change === undefined) break;
      const nextBytes = this.#format.bytesOf(change);
      if (changes.length > 0 && !fits(bytes, nextBytes)) break;
      changes.push(change);
      bytes += nextBytes;
    }
    return { changes, bytes };
  }

  /** Keeps only the changes that `select` returns. */
  retain(select: (changes: readonly Change[]) => Change[]): void {
    const kept = select(this.#slots.filter((change) => change !== undefined));
    this.#slots = kept;
    this.#first = 0;
    this.#dataBytes = kept.reduce((bytes, change) => bytes + this.#format.bytesOf(change), 0);
  }
}
