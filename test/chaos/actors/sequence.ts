/** The numbers that an actor has received, in their order of arrival, as ranges of consecutive numbers. */
export type Sequence = readonly (readonly [first: number, last: number])[];

export function appended(sequence: Sequence, n: number): Sequence {
  const range = sequence.at(-1);
  return range?.[1] === n - 1 ? [...sequence.slice(0, -1), [range[0], n]] : [...sequence, [n, n]];
}

export function includes(sequence: Sequence, n: number): boolean {
  return sequence.some(([first, last]) => first <= n && n <= last);
}

export function numbersOf(sequence: Sequence): number[] {
  return sequence.flatMap(([first, last]) => Array.from({ length: last - first + 1 }, (_, place) => first + place));
}
