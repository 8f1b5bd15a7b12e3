/**
 * Decides which children to start and stop, so that a supervisor's children follow a list that keeps changing.
 * Call `update` with each new list, and carry out the changes that it returns. Report back with `gone` and `rejected`.
 *
 * CLS1. An entry is started once, and is its supervisor's from then on. So a child that has finished stays down until
 *      its entry is removed or changed.
 * CLS2. An entry with other `args` is another child. It starts when its predecessor has gone.
 * CLS3. Only children that this list has started are stopped.
 */

export interface ListEntry {
  readonly id: string;
  readonly args?: unknown;
}

export interface ListChanges {
  readonly stop: readonly string[];
  readonly start: readonly ListEntry[];
}

export type ArgsEquality = (one: unknown, other: unknown) => boolean;

export class ChildList {
  readonly #areEqual: ArgsEquality;
  #listed: ReadonlyMap<string, ListEntry> = new Map();
  readonly #started = new Map<string, ListEntry>();
  readonly #stopping = new Set<string>();
  /** Listed, and not started yet. */
  readonly #waiting = new Set<string>();

  constructor(areEqual: ArgsEquality) {
    this.#areEqual = areEqual;
  }

  isListed(id: string): boolean {
    return this.#listed.has(id);
  }

  isStopping(id: string): boolean {
    return this.#stopping.has(id);
  }

  /** Whether the entry waits for its predecessor to end. */
  isBeingReplaced(id: string): boolean {
    return this.#stopping.has(id) && this.#listed.has(id);
  }

  /** Takes the new list, by id. */
  update(listed: ReadonlyMap<string, ListEntry>): ListChanges {
    this.#listed = listed;
    const stop: string[] = [];
    for (const [id, { args }] of this.#started) {
      const entry = listed.get(id);
      if (entry === undefined || !this.#areEqual(entry.args, args)) stop.push(id); // CLS2, CLS3
    }
    for (const id of stop) {
      this.#started.delete(id);
      this.#stopping.add(id);
    }
    this.#waiting.clear();
    for (const id of listed.keys()) if (!this.#started.has(id)) this.#waiting.add(id); // CLS1
    return { stop, start: this.takeStartable() };
  }

  /** Returns the entries that can start now, which count as started from then on. */
  takeStartable(): readonly ListEntry[] {
    const start: ListEntry[] = [];
    for (const id of this.#waiting) {
      if (this.#stopping.has(id)) continue; // CLS2
      const entry = this.#listed.get(id) as ListEntry;
      this.#waiting.delete(id);
      this.#started.set(id, entry);
      start.push(entry);
    }
    return start;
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
