/** What a log machine is about to decide: it reads its own writes, and nothing is changed until the log has them. */
import type { AlarmChange, Change, Effects, Notice, Tables } from "./log-machine.js";

interface Overlay {
  /** Undefined for a key that goes. */
  readonly values: Map<string, unknown>;
  /** How many keys the table gains. */
  growth: number;
}

export class Draft<Told> implements Tables {
  readonly #tables: Tables;
  readonly #overlays = new Map<string, Overlay>();
  readonly #notices: Notice<Told>[] = [];
  readonly #alarms = new Map<string, AlarmChange>();

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  get(table: string, key: string): unknown {
    const overlay = this.#overlays.get(table);
    return overlay?.values.has(key) === true ? overlay.values.get(key) : this.#tables.get(table, key);
  }

  size(table: string): number {
    return this.#tables.size(table) + (this.#overlays.get(table)?.growth ?? 0);
  }

  /** What is set or deleted meanwhile is seen, too. */
  *entries(table: string): Iterable<readonly [key: string, value: unknown]> {
    for (const entry of this.#tables.entries(table)) {
      const overlay = this.#overlays.get(table)?.values;
      if (overlay?.has(entry[0]) !== true) yield entry;
      else if (overlay.get(entry[0]) !== undefined) yield [entry[0], overlay.get(entry[0])];
    }
    for (const entry of this.#overlays.get(table)?.values ?? []) {
      if (entry[1] !== undefined && this.#tables.get(table, entry[0]) === undefined) yield entry;
    }
  }

  set(table: string, key: string, value: unknown): void {
    const before = this.get(table, key);
    let overlay = this.#overlays.get(table);
    if (overlay === undefined) this.#overlays.set(table, (overlay = { values: new Map(), growth: 0 }));
    overlay.growth += Number(value !== undefined) - Number(before !== undefined);
    overlay.values.set(key, value);
  }

  delete(table: string, key: string): void {
    this.set(table, key, undefined);
  }

  tell(lease: string, content: Told): void {
    this.#notices.push({ lease, content });
  }

  /** Null takes the alarm back. */
  wake(key: string, afterMs: number | null, atMs?: number): void {
    this.#alarms.set(key, atMs === undefined ? { key, afterMs } : { key, afterMs, atMs });
  }

  get effects(): Required<Effects<Told>> {
    const alarms = [...this.#alarms.values()];
    return { changes: this.#changes(), notices: this.#notices, alarms };
  }

  /** The decision. Fast because: for `{ ...effects, answer }` Node 20 makes a new hidden class each time. */
  answering<Answer>(answer: Answer): Effects<Told> & { readonly answer: Answer } {
    const { changes, notices, alarms } = this.effects;
    return { changes, notices, alarms, answer };
  }

  /** A key that came and went within the decision is no change. */
  #changes(): readonly Change[] {
    const changes: Change[] = [];
    for (const [table, { values }] of this.#overlays) {
      for (const [key, value] of values) {
        if (value !== undefined) changes.push({ table, key, value });
        else if (this.#tables.get(table, key) !== undefined) changes.push({ table, key });
      }
    }
    return changes;
  }
}
