/** Merge functions that agree whatever the order in which they get the values, and however often. */
import { isSameData, textOfData } from "../state/plain-data.js";
import type { Merger } from "./strategies.js";

type Fields = Readonly<Record<string, unknown>>;

/** What each actor has added and taken away. */
export type Counter = Readonly<Record<string, readonly [added: number, taken: number]>>;

/** The merger of the fields, on a result of `mapOf`. */
const FIELD_MERGER = Symbol.for("fractal-tree.fieldMerger");

export const mergers = {
  /** Lists as sets: each value once, in an order of its own. What one side has removed comes back if the other has it. */
  union: (one, other) => {
    const items = new Map([...listOf(one), ...listOf(other)].map((item) => [textOfData(item), item]));
    return Array.from(items.keys())
      .toSorted()
      .map((text) => items.get(text));
  },
  /** Of numbers or of texts. */
  max: (one, other) => (isAbove(one, other) ? one : other),
  /** Counters, see `addToCounter`: nothing that was counted is lost or counted twice. */
  counter: (one, other) => mergeFields(one, other, mergePair),
} as const satisfies Record<string, Merger>;

/** Objects, field by field. */
export function mapOf(merge: Merger): Merger {
  return Object.assign((one: unknown, other: unknown) => mergeFields(one, other, merge), { [FIELD_MERGER]: merge });
}

/**
 * Moves what a write adds to a counter under the name `from` to the name `to`. A restarted replica may not know yet what
 * it has counted under `from`, and the merge would keep only the larger of the two counts.
 *
 * Returns the value as it is unless it is a counter, or a map of counters, in which only the count of `from` has grown.
 */
export function moveCounts(merge: Merger, before: unknown, value: unknown, from: string, to: string): unknown {
  if (!isFields(value)) return value;
  const old = isFields(before) ? before : {};
  if (merge === mergers.counter) return moveCount(old as Counter, value as Counter, from, to);
  const inner = (merge as { readonly [FIELD_MERGER]?: Merger })[FIELD_MERGER];
  if (inner === undefined) return value;
  const fields = Object.entries(value).map(([field, each]) => [field, moveCounts(inner, old[field], each, from, to)]);
  return Object.fromEntries(fields);
}

function moveCount(before: Counter, counter: Counter, from: string, to: string): Counter {
  const { [from]: own, ...others } = counter;
  const { [from]: [oldAdded, oldTaken] = [0, 0], ...oldOthers } = before;
  if (!Array.isArray(own) || !isSameData(others, oldOthers)) return counter;
  const [added, taken] = [own[0] - oldAdded, own[1] - oldTaken];
  if (added < 0 || taken < 0 || added + taken === 0) return counter;
  return addToCounter(addToCounter(before, to, added), to, -taken);
}

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/**
 * The counter after `change` by this actor, which is the writing replica's own.
 *
 * In a tree, pass `node.path` as `actor`, write the result as the key's value, and read the count with `counterTotal`.
 * Until a restarted member has heard from all the others (its list `unmet` is empty), it may read too low a total, but
 * it loses no count.
 */
export function addToCounter(counter: Counter | undefined, actor: string, change: number): Counter {
  const [added, taken] = counter?.[actor] ?? [0, 0];
  return { ...counter, [actor]: change < 0 ? [added, taken - change] : [added + change, taken] };
}

export function counterTotal(counter: Counter | undefined): number {
  return Object.values(counter ?? {}).reduce((total, [added, taken]) => total + added - taken, 0);
}

function mergeFields(one: unknown, other: unknown, merge: Merger): Fields {
  const merged = new Map(Object.entries(one as Fields));
  for (const [field, value] of Object.entries(other as Fields)) {
    merged.set(field, merged.has(field) ? merge(merged.get(field), value) : value);
  }
  return Object.fromEntries(Array.from(merged).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

function mergePair(one: unknown, other: unknown): unknown {
  const [added, taken] = one as Counter[string];
  const [alsoAdded, alsoTaken] = other as Counter[string];
  return [Math.max(added, alsoAdded), Math.max(taken, alsoTaken)];
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [value];
}

/** Values of different kinds have an order, too, so that all get the same. */
function isAbove(one: unknown, other: unknown): boolean {
  if (isNumber(one) && isNumber(other) && (one > other || one < other)) return one > other;
  return textOfData(one) > textOfData(other);
}

function isNumber(value: unknown): value is number | bigint {
  return typeof value === "number" || typeof value === "bigint";
}
