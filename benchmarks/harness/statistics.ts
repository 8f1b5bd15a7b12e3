/** Estimates a ratio from independent samples. It uses their logarithms, so that a half and a double cancel out. */

export type Interval = readonly [low: number, high: number];

export interface RatioEstimate {
  /** The geometric mean of the samples. */
  readonly ratio: number;
  /** The 95% confidence interval of the ratio. A single sample has none. */
  readonly interval?: Interval;
}

/** The 97.5th percentile of Student's t distribution, for one to four degrees of freedom. */
const STUDENT_T = [12.706, 4.303, 3.182, 2.776];

export function estimateRatio(samples: readonly number[]): RatioEstimate {
  const logs = samples.map((sample) => Math.log(sample));
  const mean = sum(logs) / logs.length;
  const ratio = Math.exp(mean);
  const freedom = logs.length - 1;
  if (freedom < 1) return { ratio };
  const variance = sum(logs.map((log) => (log - mean) ** 2)) / freedom;
  const margin = studentT(freedom) * Math.sqrt(variance / logs.length);
  return { ratio, interval: [Math.exp(mean - margin), Math.exp(mean + margin)] };
}

/** Beyond the table, the approximation is within 0.005. */
function studentT(freedom: number): number {
  return STUDENT_T[freedom - 1] ?? 1.96 + 2.4 / freedom + 3.2 / freedom ** 2;
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
