/**
 * Copies the results of `machineOptions.children`, because an `assign` may change the list, or an entry, in place. A result
 * with the same ids and the same `args` objects gets the last copy again, so its readers can compare lists by identity.
 */
import type { ListedChild } from "../../node-api/machine-options.js";
import { isPlain } from "./equal-args.js";

type UncheckedEntry = Partial<ListedChild> | null | undefined;

export class ListCopy {
  #last: readonly unknown[] = [];
  /** The id and the `args` of each entry in turn, which are quicker to compare than the entries. */
  #fields: readonly unknown[] = [];

  of(result: readonly unknown[]): readonly unknown[] {
    try {
      if (this.#matches(result as readonly UncheckedEntry[])) return this.#last;
      this.#fields = fieldsOf(result as readonly UncheckedEntry[]);
    } catch {
      this.#fields = [];
    }
    return (this.#last = result.map(copyOf));
  }

  #matches(result: readonly UncheckedEntry[]): boolean {
    const fields = this.#fields;
    if (result.length !== this.#last.length || fields.length !== 2 * result.length) return false;
    for (let at = 0; at < result.length; at++) {
      const entry = result[at];
      if (entry?.id !== fields[2 * at] || entry?.args !== fields[2 * at + 1]) return false;
    }
    return true;
  }
}

function fieldsOf(entries: readonly UncheckedEntry[]): readonly unknown[] {
  const fields: unknown[] = [];
  for (const entry of entries) fields.push(entry?.id, entry?.args);
  return fields;
}

/** An entry that cannot be read stays as it is, and is reported when the list is checked (LCH1). */
function copyOf(entry: unknown): unknown {
  try {
    return isPlain(entry) ? { ...entry } : entry;
  } catch {
    return entry;
  }
}
