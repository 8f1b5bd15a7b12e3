/** Reads the entries that `machineOptions.children` returns. */
import { InvalidOptionError } from "../../../../base/errors.js";
import { record } from "../../../../base/option-checks.js";
import { assertToken } from "../../../protocol/path.js";
import { assertDynamicChild } from "../../options/child-options.js";
import { areEqual } from "./equal-args.js";
import type { ListedChild } from "../options.js";

/** An index costs about as much as this many searches. */
const SEARCHES_MAX = 16;

type UncheckedEntry = ListedChild | null | undefined;

/** Finds entries in a result without checking it. Most steps ask for one child, so the index is made only for many. */
export class EntryFinder {
  readonly result: readonly UncheckedEntry[];
  #searches = 0;
  #byId: Map<unknown, UncheckedEntry> | null = null;

  constructor(result: readonly unknown[]) {
    this.result = result as readonly UncheckedEntry[];
  }

  find(id: string): ListedChild | undefined {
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
  readonly entries: Map<string, ListedChild>;
  readonly errors: readonly unknown[];
}

/** Of several entries with one id, the first counts. */
export function readEntries(result: readonly unknown[]): Entries {
  const entries = new Map<string, ListedChild>();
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
function checkEntry(given: unknown): ListedChild {
  const entry = record("child", given as ListedChild);
  assertDynamicChild(entry);
  assertToken("child.id", entry.id);
  return entry;
}
