/**
 * The state that a log keeps: values in tables. It is the same for everybody who has read as much, in its order too.
 *
 * Each value knows by which record its key was set first: a snapshot that is taken while the state changes leaves out
 * what came after it began.
 */
import type { Change, Tables, TableView } from "../state/log-machine.js";
import { SteadyMap } from "../state/steady-map.js";
import type { Footprint } from "./footprint.js";

type Table = SteadyMap<{} | null>;

/** So many empty tables stay: that of a busy lock is filled again at once, that of an ended lease never. */
const EMPTIED_MAX = 1_024;

const EMPTY: TableView = new SteadyMap();

export class LogTables implements Tables {
  /** Counts all rows, if it is set while the tables are empty. */
  footprint: Footprint | null = null;
  /** The index of the latest record that has deleted a value; 0 for none. */
  deletionIndex = 0;
  readonly #tables = new Map<string, Table>();
  readonly #emptied = new Set<string>();

  get(table: string, key: string): unknown {
    return this.#tables.get(table)?.get(key);
  }

  size(table: string): number {
    return this.#tables.get(table)?.size ?? 0;
  }

  entries(table: string): Iterable<readonly [key: string, value: unknown]> {
    const entries = this.#tables.get(table);
    return entries === undefined || entries.size === 0 ? [] : entries;
  }

  table(name: string): TableView {
    return this.#tables.get(name) ?? EMPTY;
  }

  /** Carries out what the record of this index says. */
  apply({ table: name, key, value }: Change, index: number): void {
    let table = this.#tables.get(name);
    if (table === undefined) this.#tables.set(name, (table = new SteadyMap()));
    this.footprint?.replace(key, table.get(key), value);
    if (value === undefined) this.#delete(name, table, key, index);
    else table.set(key, value, index);
  }

  /** All that was there before the record of this index, as it is when it is looked at. Changes meanwhile do no harm. */
  *before(index: number): Iterable<Change> {
    for (const [table, entries] of this.#tables) {
      for (const { key, value, since } of entries.dated()) if (since < index) yield { table, key, value };
    }
  }

  #delete(name: string, table: Table, key: string, index: number): void {
    this.deletionIndex = index;
    table.delete(key);
    if (table.size > 0 || this.#emptied.add(name).size <= EMPTIED_MAX) return;
    for (const each of this.#emptied) if (this.size(each) === 0) this.#tables.delete(each);
    this.#emptied.clear();
  }

  clear(): void {
    this.#tables.clear();
    this.deletionIndex = 0;
    this.footprint?.clear();
  }
}
