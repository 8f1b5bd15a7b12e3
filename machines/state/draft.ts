/** What a log machine is about to decide: it reads its own writes, and nothing is changed until the log has them. */
import { DraftTable, type Writes } from "./draft-table.js";
import type { AlarmChange, Change, Effects, Notice, Tables } from "./log-machine.js";

export class Draft<Told> implements Tables {
  protected readonly writes: Writes = { count: 0, rows: 0, characters: 0 };
  readonly #tables: Tables;
  readonly #drafts = new Map<string, DraftTable>();
  readonly #notices: Notice<Told>[] = [];
  #alarms: Map<string, AlarmChange> | null = null;

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  table(name: string): DraftTable {
    let table = this.#drafts.get(name);
    if (table === undefined) this.#drafts.set(name, (table = new DraftTable(this.#tables, name, this.writes)));
    return table;
  }

  get(table: string, key: string): unknown {
    const draft = this.#drafts.get(table);
    return draft === undefined ? this.#tables.get(table, key) : draft.get(key);
  }

  size(table: string): number {
    return this.#drafts.get(table)?.size ?? this.#tables.size(table);
  }

  /** What is set or deleted meanwhile is seen, too. */
  entries(table: string): Iterable<readonly [key: string, value: unknown]> {
    return this.table(table).entries();
  }

  set(table: string, key: string, value: unknown): void {
    this.table(table).set(key, value);
  }

  delete(table: string, key: string): void {
    this.set(table, key, undefined);
  }

  clear(table: string): void {
    for (const [key] of this.entries(table)) this.delete(table, key);
  }

  tell(lease: string, content: Told): void {
    this.#notices.push({ lease, content });
  }

  /** Null takes the alarm back. */
  wake(key: string, afterMs: number | null, atMs?: number): void {
    (this.#alarms ??= new Map()).set(key, atMs === undefined ? { key, afterMs } : { key, afterMs, atMs });
  }

  /** Sets an alarm for when the host's clock shows `atMs`. It shows `clockMs` now. */
  wakeOnDate(key: string, atMs: number, clockMs: number): void {
    (this.#alarms ??= new Map()).set(key, { key, afterMs: Math.max(0, atMs - clockMs), atMs, isDate: true });
  }

  get effects(): Required<Effects<Told>> {
    const alarms = this.#alarms === null ? [] : [...this.#alarms.values()];
    return { changes: this.#changes(), notices: this.#notices, alarms };
  }

  /** The decision. Fast because: for `{ ...effects, answer }` Node 20 makes a new hidden class each time. */
  answering<Answer>(answer: Answer): Effects<Told> & { readonly answer: Answer } {
    const { changes, notices, alarms } = this.effects;
    return { changes, notices, alarms, answer };
  }

  #changes(): readonly Change[] {
    const changes: Change[] = [];
    for (const table of this.#drafts.values()) table.addChangesTo(changes);
    return changes;
  }
}
