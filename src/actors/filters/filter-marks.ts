/**
 * Records, in a shard's counters, which definitions all rows of the shard follow. These _marks_ spare the next owner a
 * pass over all rows, and tell a query whether it may rely on the stored filter fields.
 *
 * FM1. A key has a definition as its mark only while every row follows that definition. So an owner with another
 *      definition overwrites the mark with `MIXED` in its first commit.
 * FM2. Release 0.13.0 ignores the marks. What it has written since they were set has an `updatedAtMs` after `CHECKED`.
 */
import { type Definitions, KEY_PREFIX } from "./definitions.js";

/** The counter with the time up to which the marks are known to hold. A shard without it has never been examined. */
export const CHECKED = `${KEY_PREFIX}checked`;
const MIXED = -1;
/** How often a commit moves `CHECKED`, and how far the clocks of two hosts may differ. */
const CHECKED_STEP_MS = 60_000;

/** `unknown` is for a shard that has never been examined. */
export type Freshness = "current" | "outdated" | "unknown";

/** Whether the rows of a shard with these counters follow the definitions of these keys. */
export function freshnessOf(
  counters: ReadonlyMap<string, number>,
  definitions: Definitions,
  keys: readonly string[],
): Freshness {
  if (!counters.has(CHECKED)) return keys.some((key) => counters.get(key) === MIXED) ? "outdated" : "unknown";
  return keys.every((key) => (counters.get(key) ?? 0) === (definitions.get(key) ?? 0)) ? "current" : "outdated";
}

/** The marks of one claimed shard. */
export class FilterMarks {
  readonly #definitions: Definitions;
  readonly #marks: Map<string, number>;
  /** They go with every commit until `markCurrent` knows that they are stored. */
  readonly #unstored = new Map<string, number>();
  #isExamined = false;

  constructor(definitions: Definitions, counters: ReadonlyMap<string, number>) {
    this.#definitions = definitions;
    this.#marks = new Map([...counters].filter(([name]) => name.startsWith(KEY_PREFIX)));
    if (this.#marks.has(CHECKED)) this.markMixed(this.#differingKeys()); // FM1
  }

  get counters(): ReadonlyMap<string, number> {
    return this.#marks;
  }

  /** False for a kind that has never had a definition. */
  get isUsed(): boolean {
    return this.#definitions.size + this.#marks.size > 0;
  }

  /** Rows with an earlier `updatedAtMs` follow this release (FM2). Null if any row may be out of date. */
  get currentBeforeMs(): number | null {
    const checkedMs = this.#marks.get(CHECKED);
    return checkedMs === undefined || this.#differingKeys().length > 0 ? null : checkedMs - CHECKED_STEP_MS;
  }

  /** Whether the stored rows can be relied on for these keys. */
  isCurrent(keys: readonly string[]): boolean {
    return !this.isUsed || freshnessOf(this.#marks, this.#definitions, keys) === "current";
  }

  markMixed(keys: Iterable<string>): void {
    for (const key of keys) this.#set(key, MIXED);
  }

  /** Call it once every row follows this release. `commit` must resolve after a further commit of the shard. */
  async markCurrent(nowMs: number, commit: () => Promise<unknown>): Promise<void> {
    this.#isExamined = true;
    if (this.currentBeforeMs !== null) return;
    for (const key of this.#differingKeys()) this.#set(key, this.#definitions.get(key) ?? 0);
    this.#set(CHECKED, nowMs);
    await commit();
    this.#unstored.clear();
  }

  /** Adds the marks that go with a commit. */
  addTo(counters: Map<string, number>, nowMs: number, hasRows: boolean): void {
    for (const [key, mark] of this.#unstored) counters.set(key, mark);
    if (!this.#isExamined || !hasRows) return;
    if (Math.abs(nowMs - (this.#marks.get(CHECKED) ?? 0)) < CHECKED_STEP_MS) return;
    this.#marks.set(CHECKED, nowMs);
    counters.set(CHECKED, nowMs);
  }

  #differingKeys(): readonly string[] {
    const keys = new Set([...this.#definitions.keys(), ...this.#marks.keys()]);
    keys.delete(CHECKED);
    return [...keys].filter((key) => (this.#marks.get(key) ?? 0) !== (this.#definitions.get(key) ?? 0));
  }

  #set(key: string, mark: number): void {
    this.#marks.set(key, mark);
    this.#unstored.set(key, mark);
  }
}
