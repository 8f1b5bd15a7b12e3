/** Reads and compares the entries that `machineOptions.children` returns. */
import { isDeepStrictEqual } from "node:util";
import type { ListEntry } from "../../../../machines/supervision/child-list.js";
import { InvalidOptionError } from "../../../base/errors.js";
import { record } from "../../../base/option-checks.js";
import { assertToken } from "../../protocol/path.js";
import { assertDynamicChild } from "../options/child-options.js";

/** An index costs about as much as this many searches. */
const SEARCHES_MAX = 16;
const COMPARED_DEPTH_MAX = 8;

type UncheckedEntry = ListEntry | null | undefined;

/** Finds entries in a result without checking it. Most steps ask for one child, so the index is made only for many. */
export class EntryFinder {
  readonly result: readonly UncheckedEntry[];
  #searches = 0;
  #byId: Map<unknown, UncheckedEntry> | null = null;

  constructor(result: readonly unknown[]) {
    this.result = result as readonly UncheckedEntry[];
  }

  find(id: string): ListEntry | undefined {
    this.#searches++;
    if (this.#searches <= SEARCHES_MAX) return this.result.find((entry) => entry?.id === id) ?? undefined;
    this.#byId ??= new Map(this.result.toReversed().map((entry) => [entry?.id, entry]));
    return this.#byId.get(id) ?? undefined;
  }
}

/**
 * Returns the ids of `before` that lie between the beginning and the end that both lists share. That is much cheaper than
 * an index, and for most steps leaves one id or none. It compares `args` only where they matter.
 */
export function changedIds(
  before: readonly unknown[],
  after: readonly unknown[],
  doArgsMatter: (id: string) => boolean,
): readonly string[] {
  const isSameAt = (at: number): boolean => {
    const one = before.at(at) as UncheckedEntry;
    const other = after.at(at) as UncheckedEntry;
    if (!one || !other || one.id !== other.id) return one === other;
    return one.args === other.args || !doArgsMatter(one.id) || areEqual(one.args, other.args);
  };
  const sharedMax = Math.min(before.length, after.length);
  let head = 0;
  while (head < sharedMax && isSameAt(head)) head++;
  let tail = 0;
  while (head + tail < sharedMax && isSameAt(-1 - tail)) tail++;
  return before.slice(head, before.length - tail).map((entry) => (entry as UncheckedEntry)?.id ?? "");
}

interface Entries {
  readonly entries: ReadonlyMap<string, ListEntry>;
  readonly errors: readonly unknown[];
}

/** Of several entries with one id, the first counts. */
export function readEntries(result: readonly unknown[]): Entries {
  const entries = new Map<string, ListEntry>();
  const errors: unknown[] = [];
  for (const given of result) {
    try {
      const entry = checkEntry(given);
      const first = entries.get(entry.id);
      if (first === undefined) entries.set(entry.id, entry);
      else if (!areEqual(first.args, entry.args)) throw new InvalidOptionError("child.id", entry.id, "listed once");
    } catch (error) {
      errors.push(error);
    }
  }
  return { entries, errors };
}

/** @throws InvalidOptionError, InvalidPathError */
function checkEntry(given: unknown): ListEntry {
  const entry = record("child", given as ListEntry);
  assertDynamicChild(entry);
  assertToken("child.id", entry.id);
  return entry;
}

/** Most args are flat, and a deep comparison of hundreds would take a millisecond at each step. */
export function areEqual(one: unknown, other: unknown): boolean {
  return Object.is(one, other) || isFlatCopy(one, other) || isDeepStrictEqual(one, other);
}

interface Difference {
  /** For example `args.onWeight`. */
  readonly field: string;
  readonly values: readonly unknown[];
}

export function differences(one: unknown, other: unknown, field = "args", depth = 0): readonly Difference[] {
  if (areEqual(one, other)) return [];
  if (!isPlain(one) || !isPlain(other) || depth === COMPARED_DEPTH_MAX) return [{ field, values: [one, other] }];
  const keys = Object.keys({ ...one, ...other });
  return keys.flatMap((key) => differences(one[key], other[key], `${field}.${key}`, depth + 1));
}

/** Whether args are equal but for new copies of a function, as an inline callback makes at each step. */
export function areAlike(one: unknown, other: unknown): boolean {
  return differences(one, other).every(({ values }) => haveSameCode(values));
}

function haveSameCode([one, other]: readonly unknown[]): boolean {
  return typeof one === "function" && typeof other === "function" && String(one) === String(other);
}

function isFlatCopy(one: unknown, other: unknown): boolean {
  if (!isPlain(one) || !isPlain(other)) return false;
  const keys = Object.keys(one);
  return keys.length === Object.keys(other).length && keys.every((key) => key in other && one[key] === other[key]);
}

export function isPlain(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
