/**
 * Tells a loss from noise. Two builds use their random numbers differently, so one program can end differently on them
 * by chance, above all where the counts are small. The judgement therefore takes the counts of several timings.
 *
 * The _harm_ is how much worse the newer build's number is. The measure's kind says whether a fall or a rise is worse.
 */
import type { MeasureKind } from "./measures.js";

/** One measure of one program on both builds, under the same timing. */
export interface Pair {
  readonly older: number;
  readonly newer: number;
}

export type Verdict = "no loss" | "undecided" | "loss";

interface Limit {
  readonly harmful: readonly ("fall" | "rise")[];
  /** The harm that is allowed, as a share of the older build's number. */
  readonly share: number;
  /** For times: the harm that is always allowed. */
  readonly slackMs?: number;
}

const MORE_IS_BETTER: Limit = { harmful: ["fall"], share: 0.1 };
const FEWER_IS_BETTER: Limit = { harmful: ["rise"], share: 0 };

const LIMITS: Readonly<Record<MeasureKind, Limit>> = {
  answers: MORE_IS_BETTER,
  "completed work": MORE_IS_BETTER,
  "kept data": MORE_IS_BETTER,
  "repeated effects": FEWER_IS_BETTER,
  damage: { harmful: ["rise"], share: 0.1 },
  "wrong results": FEWER_IS_BETTER,
  "exact count": { harmful: ["fall", "rise"], share: 0 },
  latency: { harmful: ["rise"], share: 0.1, slackMs: 5 },
  "scheduled delay": { harmful: ["fall", "rise"], share: 0.1, slackMs: 5 },
};

/** A single pair can show that there is no loss, but never that there is one. */
export function verdictOf(kind: MeasureKind, pairs: readonly Pair[]): Verdict {
  const { harmful, share, slackMs } = LIMITS[kind];
  const rises = pairs.map(({ older, newer }) => newer - older);
  const harm = Math.abs(mean(rises));
  const allowed = Math.max(slackMs ?? 0, share * mean(pairs.map(({ older }) => older)));
  if (harm <= allowed || !harmful.includes(mean(rises) > 0 ? "rise" : "fall")) return "no loss";
  // Jitter puts many times beyond their limit by chance, so only the part of a time's harm beyond the limit is evidence.
  const evidence = slackMs === undefined ? harm : harm - allowed;
  return evidence > standardErrorsNeeded(pairs.length) * standardError(rises) ? "loss" : "undecided";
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
