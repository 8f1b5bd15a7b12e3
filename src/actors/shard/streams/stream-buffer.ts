/** The latest chunks of one actor, and the limit that the buffers of all actors on a node share. */
import { isLaterStep, type StepMark } from "../steps/step-mark.js";

/** One execution of an invocation that has emitted something. The machine's events of one step form an ended run. */
export interface StreamRun {
  /** Null for the machine's events. */
  readonly id: string | null;
  /** The actor's revision when the invocation started. */
  readonly revision: number;
  /** Null while it runs. `atMs` is monotonic time. */
  end: { readonly sequence: number; readonly atMs: number; readonly step: StepMark } | null;
}

/** A chunk, or the end of a run. */
export interface StreamEntry {
  /** Rises with each entry of the shard. */
  readonly sequence: number;
  readonly run: StreamRun;
  /** For the end of a run, its number of chunks. */
  readonly offset: number;
  /** An encoded `StreamItem`, which all readers share. */
  readonly data: Uint8Array;
}

/** What an entry takes in memory besides its data, roughly. */
export const ENTRY_BYTES = 256;
/** A node over its limit frees this share of it at once, so that it seldom has to look at all buffers. */
const FREED_SHARE = 1 / 8;

export class StreamBuffer {
  readonly running = new Set<StreamRun>();
  bytes = 0;
  /** The latest end among the ended runs that have lost entries for lack of room. */
  lost: StepMark | null = null;
  readonly #budget: StreamBudget;
  /** The places before `#first` are empty. */
  #entries: (StreamEntry | undefined)[] = [];
  #first = 0;

  constructor(budget: StreamBudget) {
    this.#budget = budget;
  }

  add(entry: StreamEntry): void {
    this.#entries.push(entry);
    this.#count(bytesOf(entry));
  }

  /** Returns the oldest entry with a higher sequence number. */
  after(sequence: number): StreamEntry | undefined {
    let [low, high] = [this.#first, this.#entries.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#entries[middle] as StreamEntry).sequence > sequence) high = middle;
      else low = middle + 1;
    }
    return this.#entries[low];
  }

  /** Returns the newest matching entry among those with a higher sequence number. */
  lastAfter(sequence: number, matches: (entry: StreamEntry) => boolean): StreamEntry | undefined {
    for (let place = this.#entries.length - 1; ; place--) {
      const entry = this.#entries[place];
      if (entry === undefined || entry.sequence <= sequence) return undefined;
      if (matches(entry)) return entry;
    }
  }

  /** The runs that are running or have entries. */
  runs(): ReadonlySet<StreamRun> {
    const runs = new Set(this.running);
    for (const entry of this.#entries) if (entry !== undefined) runs.add(entry.run);
    return runs;
  }

  /** Drops the oldest entries until the rest fits. */
  trim(bytesMax: number): void {
    while (this.bytes > bytesMax) {
      const entry = this.#entries[this.#first] as StreamEntry;
      const { end } = entry.run;
      if (end !== null && isLaterStep(end.step, this.lost)) this.lost = end.step;
      this.#count(-bytesOf(entry));
      this.#entries[this.#first++] = undefined;
    }
    if (this.#first <= this.#entries.length / 2) return;
    this.#entries = this.#entries.slice(this.#first);
    this.#first = 0;
  }

  dropRuns(isDropped: (run: StreamRun) => boolean): void {
    const kept = (this.#entries.slice(this.#first) as StreamEntry[]).filter(({ run }) => !isDropped(run));
    this.#entries = kept;
    this.#first = 0;
    this.#count(kept.reduce((bytes, entry) => bytes + bytesOf(entry), 0) - this.bytes);
  }

  #count(bytes: number): void {
    this.bytes += bytes;
    this.#budget.count(this, bytes);
  }
}

const budgets = new WeakMap<object, StreamBudget>();

/** A buffer that reports each change of its size to `StreamBudget.count`. */
interface SharedBuffer {
  readonly bytes: number;
  trim(bytesMax: number): void;
}

export class StreamBudget {
  /** Those that are not empty. */
  readonly #buffers = new Set<SharedBuffer>();
  #bytes = 0;

  static of(node: object | undefined): StreamBudget {
    const budget = (node && budgets.get(node)) ?? new StreamBudget();
    if (node !== undefined) budgets.set(node, budget);
    return budget;
  }

  count(buffer: SharedBuffer, bytes: number): void {
    this.#bytes += bytes;
    if (buffer.bytes === 0) this.#buffers.delete(buffer);
    else this.#buffers.add(buffer);
  }

  /** Cuts the largest buffers to one size, so that an actor that emits much does not cost a quiet one its chunks. */
  enforce(bytesMax: number): void {
    if (this.#bytes <= bytesMax) return;
    const buffers = [...this.#buffers].toSorted((a, b) => a.bytes - b.bytes);
    let leftBytes = Math.floor(bytesMax * (1 - FREED_SHARE));
    for (const [place, buffer] of buffers.entries()) {
      buffer.trim(leftBytes / (buffers.length - place));
      leftBytes -= buffer.bytes;
    }
  }
}

function bytesOf({ data }: StreamEntry): number {
  return ENTRY_BYTES + data.length;
}
