/**
 * What a program's user can count or time in a run. A _measure_ is one such number, under a name such as `answers`. Its
 * kind says which changes are harmful, and `verdict.ts` has the limit of each kind.
 */

export type MeasureKind =
  | "answers"
  | "completed work"
  | "kept data"
  | "repeated effects"
  /** A count that setbacks cause on every build, such as that of rejected calls. */
  | "damage"
  /** Results with the wrong content, or in the wrong order. */
  | "wrong results"
  /** A count that follows from the program's options, such as its attempts. */
  | "exact count"
  /** A mean time that should be short, such as that of a delivery. */
  | "latency"
  /** A mean time that follows from the program's options, such as a backoff. */
  | "scheduled delay";

export interface Measure {
  readonly kind: MeasureKind;
  /** Milliseconds, for a latency or a scheduled delay. */
  readonly count: number;
  /** How many the program has asked for, or how many times were taken. */
  readonly of: number;
}

export type Measures = Readonly<Record<string, Measure>>;

/** Counts the effects of handlers, each under a key that is the same when the effect is repeated. */
export class Effects {
  readonly #keys = new Set<string | number>();
  #count = 0;

  get distinct(): number {
    return this.#keys.size;
  }

  get repeated(): number {
    return this.#count - this.#keys.size;
  }

  record(key: string | number): void {
    this.#keys.add(key);
    this.#count++;
  }
}

/** Counts the numbers that arrive after a higher one of the same sender. */
export class Sequences {
  readonly #highest = new Map<string, number>();
  #outOfOrder = 0;

  get outOfOrder(): number {
    return this.#outOfOrder;
  }

  record(sender: string, number: number): void {
    if (number < (this.#highest.get(sender) ?? -Infinity)) this.#outOfOrder++;
    else this.#highest.set(sender, number);
  }
}

export function wrongResults(count: number, of: number): Measure {
  return { kind: "wrong results", count, of };
}

/** The mean of the times, or 0 if there are none. */
export function meanTime(kind: "latency" | "scheduled delay", timesMs: readonly number[]): Measure {
  const totalMs = timesMs.reduce((sum, ms) => sum + ms, 0);
  return { kind, count: Math.round(totalMs / Math.max(1, timesMs.length)), of: timesMs.length };
}
