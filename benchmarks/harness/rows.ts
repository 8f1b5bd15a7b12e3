/** From readings to rows: medians, ratios to the baseline, goals. */
import type { Bench, Goal, TakenReading } from "./bench.js";
import { estimateRatio, type Interval, type RatioEstimate } from "./statistics.js";

export interface Row {
  readonly bench: string;
  /** What was compared, and in what: "node.command(), 1 in flight, p50". */
  readonly case: string;
  readonly variant: string;
  readonly reading: string;
  /** Median over the runs. */
  readonly value: number;
  readonly unit: string;
  /** The variant that it is compared with. */
  readonly against: string | null;
  /** Median over the runs of value / value of the baseline in the same run; null beside a baseline of 0. */
  readonly ratio: number | null;
  /** The ratio's 95% confidence interval. The ratio is then the geometric mean, and not the median. */
  readonly interval?: Interval;
  readonly goal: string | null;
  readonly met: boolean | null;
  readonly min: number;
  readonly max: number;
  readonly runs: number;
}

export type RowSource = Pick<Bench, "name" | "baseline" | "comparedWith" | "goals" | "hasIntervals">;

/** Returns one row for each variant and case. A row with a goal is compared with the variant that the goal names. */
export function toRows(bench: RowSource, readings: readonly TakenReading[]): readonly Row[] {
  const groups = new Map<string, TakenReading[]>();
  for (const reading of readings) {
    const key = keyOf(reading.variant, reading.case);
    groups.set(key, [...(groups.get(key) ?? []), reading]);
  }
  return [...groups.values()].map((group) => {
    const goal = bench.goals?.[labelOf(group)] ?? null;
    return toRow(bench, group, goal, comparedWith(bench, groups, group, goal));
  });
}

function keyOf(variant: string, name: string): string {
  return `${variant}\n${name}`;
}

type Group = readonly TakenReading[];

function labelOf([first]: Group): string {
  if (first === undefined) return "";
  return first.variant === "" ? first.case : `${first.variant}, ${first.case}`;
}

interface Compared {
  readonly against: string;
  readonly group: Group;
}

function comparedWith(
  bench: RowSource,
  groups: ReadonlyMap<string, Group>,
  [first]: Group,
  goal: Goal | null,
): Compared | null {
  if (first === undefined) return null;
  const against = goal?.against ?? bench.comparedWith?.[first.variant] ?? bench.baseline;
  if (against === null || first.variant === against) return null;
  const group = groups.get(keyOf(against, first.case));
  return group === undefined ? null : { against, group };
}

function toRow(bench: RowSource, group: Group, goal: Goal | null, compared: Compared | null): Row {
  const [{ variant, case: reading, unit }] = group as readonly [TakenReading];
  const values = group.map(({ value }) => value);
  const value = median(values);
  const estimate = compared === null ? null : ratioOf(bench, values, compared.group);
  const ratio = estimate?.ratio ?? null;
  return {
    bench: bench.name,
    case: labelOf(group),
    variant,
    reading,
    value: rounded(value),
    unit,
    against: compared?.against ?? null,
    ...roundedRatio(estimate),
    goal: goal === null ? null : `ratio ${goal.is} ${goal.limit}`,
    met: goal === null ? null : isMet(goal, ratio),
    min: rounded(Math.min(...values)),
    max: rounded(Math.max(...values)),
    runs: values.length,
  };
}

/** Run by run, so that what slowed a whole run down changes nothing. */
function ratioOf({ hasIntervals }: RowSource, values: readonly number[], baseline: Group): RatioEstimate {
  const ratios = values.map((each, run) => each / (baseline[run]?.value ?? Number.NaN));
  return hasIntervals === true ? estimateRatio(ratios) : { ratio: median(ratios) };
}

/** A ratio with an interval keeps three decimals, because the interval may be narrower than 1%. */
function roundedRatio(estimate: RatioEstimate | null): Pick<Row, "ratio" | "interval"> {
  if (estimate === null || !Number.isFinite(estimate.ratio)) return { ratio: null };
  if (estimate.interval === undefined) return { ratio: rounded(estimate.ratio) };
  const [low, high] = estimate.interval;
  return { ratio: toThousandths(estimate.ratio), interval: [toThousandths(low), toThousandths(high)] };
}

function toThousandths(value: number): number {
  return Number(value.toFixed(3));
}

/** Returns the labels of the goals that have no row, because the run did not measure them. */
export function missing({ goals = {} }: Pick<Bench, "goals">, rows: readonly Row[]): readonly string[] {
  const cases = new Set(rows.map((row) => row.case));
  return Object.keys(goals).filter((label) => !cases.has(label));
}

/** Null if the run left out the variant that the goal compares with. */
function isMet({ is, limit }: Goal, measured: number | null): boolean | null {
  if (measured === null) return null;
  return is === ">=" ? measured >= limit : measured <= limit;
}

/** @throws RangeError without values */
export function median(values: readonly number[]): number {
  return quantile(values, 0.5);
}

/**
 * The value below which the fraction `q` of the values lies, interpolated between neighbours.
 *
 * @throws RangeError without values
 */
export function quantile(values: Iterable<number>, q: number): number {
  const sorted = Float64Array.from(values).toSorted();
  const place = (sorted.length - 1) * q;
  const below = sorted[Math.floor(place)];
  const above = sorted[Math.ceil(place)];
  if (below === undefined || above === undefined) throw new RangeError("a quantile needs at least one value");
  return below + (above - below) * (place - Math.floor(place));
}

/** Three digits say all that a noisy machine can. */
export function rounded(value: number): number {
  return Math.abs(value) >= 1_000 ? Math.round(value) : Number(value.toPrecision(3));
}
