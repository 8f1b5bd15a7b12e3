/**
 * Decides which children to start and stop, so that a supervisor's children follow a list that keeps changing.
 * Call `update` with the latest list and stop what it returns, then start what `takeStartable` returns. Report back with
 * `gone` and `rejected`. Give `glance` the lists that are skipped between two updates.
 *
 * CLS1. An entry is started once, and is its supervisor's from then on. So a child that has finished stays down until
 *      its entry is removed or changed.
 * CLS2. An entry with other `args` is another child. It starts when its predecessor has gone.
 * CLS3. Only children that this list has started are stopped.
 * CLS4. The removal of a child that has ended counts even if it is undone before the next update. That of a running
 *      child does not.
 */

export interface ListEntry {
  readonly id: string;
  readonly args?: unknown;
}

export interface ListChanges {
  readonly stop: readonly string[];
  /** The former entries of the children that are stopped because their `args` have changed. */
  readonly replaced: readonly ListEntry[];
}

export type ArgsEquality = (one: unknown, other: unknown) => boolean;

export class ChildList {
  readonly #areEqual: ArgsEquality;
  #listed: ReadonlyMap<string, ListEntry> = new Map();
  readonly #started = new Map<string, ListEntry>();
  readonly #stopping = new Set<string>();
  /** Listed, and not started yet. */
  readonly #waiting = new Set<string>();
  /** Started and ended, and in every list since. */
  readonly #ended = new Set<string>();
  /** Started and ended, and missing from a list since the last update. */
  readonly #removed = new Set<string>();

  constructor(areEqual: ArgsEquality) {
    this.#areEqual = areEqual;
  }

  /** Whether `glance` has anything to look for. */
  get hasEnded(): boolean {
    return this.#ended.size > 0;
  }

  /** Whether even an unchanged list needs an update. */
  get hasRemovals(): boolean {
    return this.#removed.size > 0;
  }

  /** The entry of the last update. */
  entry(id: string): ListEntry | undefined {
    return this.#listed.get(id);
  }

  isEnded(id: string): boolean {
    return this.#ended.has(id);
  }

  isStopping(id: string): boolean {
    return this.#stopping.has(id);
  }

  /** Whether the entry stands for a child that has been started, and not for a successor. */
  isStarted({ id, args }: ListEntry): boolean {
    const started = this.#started.get(id);
    return started !== undefined && !this.#removed.has(id) && this.#areEqual(started.args, args); // CLS2, CLS4
  }

  /** Takes the new list, by id. */
  update(listed: ReadonlyMap<string, ListEntry>): ListChanges {
    this.#listed = listed;
    const stop: string[] = [];
    const replaced: ListEntry[] = [];
    for (const [id, started] of this.#started) {
      const entry = listed.get(id);
      if (entry !== undefined && this.isStarted(entry)) continue;
      stop.push(id); // CLS3
      if (entry !== undefined && !this.#removed.has(id)) replaced.push(started);
    }
    for (const id of stop) {
      this.#started.delete(id);
      this.#ended.delete(id);
      this.#stopping.add(id);
    }
    this.#removed.clear();
    this.#waiting.clear();
    for (const id of listed.keys()) if (!this.#started.has(id)) this.#waiting.add(id); // CLS1
    return { stop, replaced };
  }

  /** Takes the ids whose entries may have changed in a list, and looks up only those of ended children (CLS4). */
  glance(ids: Iterable<string>, entryOf: (id: string) => ListEntry | undefined): void {
    for (const id of ids) {
      if (!this.#ended.has(id)) continue;
      const entry = entryOf(id);
      if (entry !== undefined && this.isStarted(entry)) continue;
      this.#ended.delete(id);
      this.#removed.add(id);
    }
  }

  /** Yields the entries that can start now, of all or of these ids. Each counts as started once it has been yielded. */
  *takeStartable(ids: Iterable<string> = this.#waiting): Generator<ListEntry> {
    for (const id of ids) {
      if (this.#stopping.has(id) || !this.#waiting.delete(id)) continue; // CLS2
      const entry = this.#listed.get(id) as ListEntry;
      this.#started.set(id, entry);
      yield entry;
    }
  }

  /** A child has ended, or is about to, although the list has not stopped it. */
  ended(id: string): void {
    if (this.#started.has(id)) this.#ended.add(id);
  }

  /** The supervisor keeps a child that had ended, and starts it again. */
  revived(id: string): void {
    this.#ended.delete(id);
  }

  /** A child that was to stop has ended. */
  gone(id: string): void {
    this.#stopping.delete(id);
  }

  /** The supervisor has not accepted an entry that was to start. `takeStartable` offers it again. */
  rejected(id: string): void {
    this.#started.delete(id);
    this.#waiting.add(id);
  }
}
