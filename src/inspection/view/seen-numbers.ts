/** The numbers of one sequence that have been seen. They mostly come in order, so they are kept as a few ranges. */

/** Each lost or late message begins a range. The oldest is forgotten first. */
const RANGES_MAX = 64;

interface Range {
  readonly first: number;
  last: number;
}

export class SeenNumbers {
  readonly #ranges: Range[] = [];

  has(number: number): boolean {
    return this.#ranges.some(({ first, last }) => first <= number && number <= last);
  }

  add(number: number): void {
    const before = this.#ranges.findLast(({ last }) => last === number - 1);
    if (before === undefined) this.#ranges.push({ first: number, last: number });
    else before.last = number;
    if (this.#ranges.length > RANGES_MAX) this.#ranges.shift();
  }
}
