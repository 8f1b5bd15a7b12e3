/** What the performance page says about a benchmark. The question and the figures come from its saved result. */
import type { Row } from "../rows.js";

/** A label for readers, the `case` of a saved row, and the cases that it is compared with, by their labels. */
export type Figure = readonly [label: string, row: string, others?: Readonly<Record<string, string>>];

export interface Summary {
  /** The benchmark's name on the command line. */
  readonly name: string;
  /** Answers the benchmark's question, good or bad. Read it again after each measurement. */
  readonly answer: string;
  readonly method: string;
  readonly figures: readonly Figure[];
  /** An SVG, which is saved beside the page under the benchmark's name. */
  readonly picture?: { readonly description: string; readonly draw: (rows: readonly Row[]) => string };
}

export interface Topic {
  readonly title: string;
  readonly benchmarks: readonly Summary[];
}

/** One reading of a variant, compared with the same reading of other variants, by their labels. */
export function compared(
  label: string,
  own: string,
  reading: string,
  variants: Readonly<Record<string, string>> = {},
): Figure {
  const others = Object.entries(variants).map(([name, variant]) => [name, `${variant}, ${reading}`] as const);
  return [label, `${own}, ${reading}`, Object.fromEntries(others)];
}

/** For variants whose names need no other label. */
export function named(...variants: readonly string[]): Record<string, string> {
  return Object.fromEntries(variants.map((variant) => [variant, variant]));
}
