/** Counts the values that each field of a machine's context takes, so that an error can name the field that grows. */
import { canonical } from "../actors/canonical.js";

const VALUES_MAX = 100;
/** A field with fewer values is a flag or a choice among samples. */
const GROWING_VALUES_MIN = 4;

export class ContextVariety {
  readonly #values = new Map<string, Set<string>>();

  add(context: unknown): void {
    if (typeof context !== "object" || context === null) return;
    for (const [field, value] of Object.entries(context)) {
      const values = this.#values.get(field) ?? new Set();
      if (values.size < VALUES_MAX) values.add(canonical(value));
      this.#values.set(field, values);
    }
  }

  /** The field with the most values; null if none has many. */
  get growing(): { readonly field: string; readonly count: number } | null {
    const counts = Array.from(this.#values, ([field, { size }]) => ({ field, count: size }));
    const [most] = counts.toSorted((one, other) => other.count - one.count);
    return most !== undefined && most.count >= GROWING_VALUES_MIN ? most : null;
  }
}
