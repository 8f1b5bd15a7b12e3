/**
 * One member's entries of one group, and how far they are written, committed and applied.
 *
 * RA2. Entries are removed from the end only where a leader has others in their place.
 * RA3. A configuration holds from the moment at which it is in the log, and no longer than it is there.
 */
import type { Configuration } from "./configuration.js";
import { batchOf, type Entry, type Position, type Saved, type Snapshot } from "./messages.js";

type Configured = Pick<Snapshot, "index" | "configuration">;

const NONE: readonly never[] = [];

export class EntryLog {
  #snapshot: Snapshot;
  /** What the first entry follows; not after the snapshot. */
  #base: Position;
  #entries: Entry[] = [];
  /** That of the snapshot, and all later ones. */
  #configurations: Configured[];
  #commit: number;
  #applied: number;
  /** Up to here entries were handed out to be written. */
  #written: number;

  constructor({ snapshot, entries, hardState }: Saved) {
    this.#snapshot = this.#base = snapshot;
    this.#configurations = [snapshot];
    for (const entry of entries) this.push(entry);
    this.#applied = snapshot.index;
    this.#commit = Math.max(snapshot.index, hardState.commit);
    this.#written = this.lastIndex;
  }

  get snapshot(): Snapshot {
    return this.#snapshot;
  }

  get firstIndex(): number {
    return this.#base.index + 1;
  }

  get lastIndex(): number {
    return this.#base.index + this.#entries.length;
  }

  get last(): Position {
    return this.positionAt(this.lastIndex);
  }

  get commit(): number {
    return this.#commit;
  }

  get applied(): number {
    return this.#applied;
  }

  get configuration(): Configuration {
    return (this.#configurations.at(-1) as Configured).configuration; // RA3
  }

  get committedConfiguration(): Configuration {
    return this.#configurationAt(this.#commit);
  }

  at(index: number): Entry | undefined {
    return index < this.firstIndex ? undefined : this.#entries[index - this.firstIndex];
  }

  /** -1 for what it does not have. */
  termAt(index: number): number {
    return index === this.#base.index ? this.#base.term : (this.at(index)?.term ?? -1);
  }

  positionAt(index: number): Position {
    return { index, term: this.termAt(index) };
  }

  has({ index, term }: Position): boolean {
    return this.termAt(index) === term;
  }

  /** Whether a log that ends there may lack something that is committed here (Raft paper, 5.4.1). */
  isAheadOf({ index, term }: Position): boolean {
    const { last } = this;
    return last.term === term ? last.index > index : last.term > term;
  }

  /** The last index that may be the same in a log which has this position: whole terms are skipped in one answer. */
  lastInCommon({ index, term }: Position): number {
    let at = Math.min(index, this.lastIndex);
    while (this.termAt(at) > term) at--;
    return at;
  }

  from(index: number, bytesMax = Infinity): readonly Entry[] {
    return batchOf(this.#entries, index - this.firstIndex, bytesMax);
  }

  push(entry: Entry): void {
    this.#entries.push(entry);
    if (entry.type === "configuration") this.#configurations.push(entry);
  }

  /** Takes a leader's entries, which follow one that it has. */
  merge(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index <= this.#commit || this.has(entry)) continue; // RA2
      if (entry.index <= this.lastIndex) this.#removeFrom(entry.index);
      this.push(entry);
    }
  }

  commitTo(index: number): void {
    this.#commit = Math.max(this.#commit, index);
  }

  takeUnwritten(): readonly Entry[] {
    if (this.#written === this.lastIndex) return NONE;
    const entries = this.from(this.#written + 1);
    this.#written = this.lastIndex;
    return entries;
  }

  takeCommitted(): readonly Entry[] {
    if (this.#applied === this.#commit) return NONE;
    const entries = this.#entries.slice(this.#applied - this.#base.index, this.#commit - this.#base.index);
    this.#applied = this.#commit;
    return entries;
  }

  /** Makes `state` the snapshot of what is applied, and forgets the entries up to `upTo`. */
  compact(state: readonly Entry[], upTo: number): void {
    const index = this.#applied;
    this.#snapshot = { ...this.positionAt(index), configuration: this.#configurationAt(index), entries: state };
    this.#configurations = [this.#snapshot, ...this.#configurations.filter((each) => each.index > index)];
    const base = this.positionAt(Math.max(this.#base.index, Math.min(upTo, index)));
    this.#entries = this.#entries.slice(base.index - this.#base.index);
    this.#base = base;
  }

  /** Replaces everything by a leader's snapshot. */
  restore(snapshot: Snapshot): void {
    this.#snapshot = this.#base = snapshot;
    this.#entries = [];
    this.#configurations = [snapshot];
    this.#commit = this.#applied = this.#written = snapshot.index;
  }

  #configurationAt(index: number): Configuration {
    return (this.#configurations.findLast((each) => each.index <= index) as Configured).configuration;
  }

  #removeFrom(index: number): void {
    this.#entries.length = index - this.firstIndex;
    this.#configurations = this.#configurations.filter((each) => each.index < index); // RA3
    this.#written = Math.min(this.#written, index - 1);
  }
}
