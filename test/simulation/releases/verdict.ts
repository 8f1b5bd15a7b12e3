/**
 * Tells a loss from noise. Two builds use their random numbers differently, so one program can end differently on them
 * by chance, above all where the counts are small. The judgement therefore takes the counts of several timings.
 *
 * The _harm_ is how much worse the newer build's count is: lower, or higher for repeated effects.
 */
import type { Measure } from "./measures.js";

/** One measure of one program on both builds, under the same timing. */
export interface Pair {
  readonly older: number;
  readonly newer: number;
}

export type Verdict = "no loss" | "undecided" | "loss";

/** The share by which a count may fall. No share of repeated effects is allowed. */
const FALL_MAX = 0.1;

/** A single pair can show that there is no loss, but never that there is one. */
export function verdictOf(kind: Measure["kind"], pairs: readonly Pair[]): Verdict {
  const isRepeat = kind === "repeated effects";
  const harms = pairs.map(({ older, newer }) => (isRepeat ? newer - older : older - newer));
  const allowed = isRepeat ? 0 : FALL_MAX * mean(pairs.map(({ older }) => older));
  if (mean(harms) <= allowed) return "no loss";
  return mean(harms) > standardErrorsNeeded(pairs.length) * standardError(harms) ? "loss" : "undecided";
}

/** From six timings on, chance alone exceeds so many in at most about one of 200 judgements (Student's t). */
function standardErrorsNeeded(timings: number): number {
  return timings < 12 ? 4 : 3;
}

export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function standardError(values: readonly number[]): number {
  if (values.length < 2) return Infinity;
  const center = mean(values);
  const squares = values.reduce((sum, value) => sum + (value - center) ** 2, 0);
  return Math.sqrt(squares / (values.length - 1) / values.length);
}
