/**
 * What a program's user can count after a run. A _measure_ is one such count, under a name such as `answers`. More is
 * better, except for repeated effects.
 */

export interface Measure {
  readonly kind: "answers" | "completed work" | "kept data" | "repeated effects";
  readonly count: number;
  /** How many the program has asked for. */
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
