/**
 * Copies the results of `machineOptions.children`, because an `assign` may change the list, or an entry, in place. A result
 * with the same ids and the same `args` objects gets the last copy again, so its readers can compare lists by identity.
 */
import { invalidData } from "../../base/data-checks.js";
import { isSparse } from "../../base/sparse-arrays.js";
import type { ListedChild } from "../../node-api/machine-options.js";
import { isPlain } from "./equal-args.js";

type UncheckedEntry = Partial<ListedChild> | null | undefined;

export class ListCopy {
  #last: readonly unknown[] = [];
  /** The id and the `args` of each entry in turn, which are quicker to compare than the entries. */
  #fields: readonly unknown[] | null = [];

  /** @throws if the result is mostly holes */
  of(result: readonly unknown[]): readonly unknown[] {
    if (this.#matches(result as readonly UncheckedEntry[])) return this.#last;
    if (isSparse(result)) throw invalidData("its result", result, "a list without holes");
    this.#fields = fieldsOf(result as readonly UncheckedEntry[]);
    return (this.#last = result.map(copyOf));
  }

  /** This is the only pass over a list that has not changed. An entry that cannot be read counts as a change. */
  #matches(result: readonly UncheckedEntry[]): boolean {
    const fields = this.#fields;
    if (fields?.length !== 2 * result.length) return false;
    try {
      for (let at = 0; at < result.length; at++) {
        const entry = result[at];
        // With `===`, a step among 10,000 children takes about half as long again.
        if (!Object.is(entry?.id, fields[2 * at]) || !Object.is(entry?.args, fields[2 * at + 1])) return false;
      }
      return true;
    } catch {
      return false;
    }
  }
}

/** Returns null if an entry cannot be read. */
function fieldsOf(entries: readonly UncheckedEntry[]): readonly unknown[] | null {
  const fields: unknown[] = [];
  try {
    for (const entry of entries) fields.push(entry?.id, entry?.args);
    return fields;
  } catch {
    return null;
  }
}

/** An entry that cannot be read stays as it is, and is reported when the list is checked (LCH1). */
function copyOf(entry: unknown): unknown {
  try {
    return isPlain(entry) ? { ...entry } : entry;
  } catch {
    return entry;
  }
}
