/** Writes the results of comparisons for a reader. */
import { CURRENT } from "./builds.js";
import { type Comparison, type Finding, meanPair, UNCAUGHT_ERRORS } from "./compare.js";

export interface BuildNames {
  readonly older: string;
  readonly newer: string;
}

/** The seed, the program, both builds' results, and the command that replays it. */
export function describe(builds: BuildNames, comparison: Comparison): string {
  const { seed, program, older, newer, findings } = comparison;
  const results = Object.entries(older).map(([name, { kind, count, of }]) => {
    const isTime = kind === "latency" || kind === "scheduled delay";
    return `  ${name}: ${count} → ${newer[name]?.count} ${isTime ? `ms, the mean of ${of}` : `of ${of}`}`;
  });
  const build = builds.newer === CURRENT ? "" : ` --build ${builds.newer}`;
  return [
    `seed ${seed}, ${builds.older} → ${builds.newer}: ${JSON.stringify(program)}`,
    ...results,
    ...findings.map((finding) => `  ${describeFinding(finding)}`),
    `  replay: npm run simulate -- --against ${builds.older}${build} --seed ${seed}`,
  ].join("\n");
}

function describeFinding({ measure, outcome, pairs, reason }: Finding): string {
  if (measure === UNCAUGHT_ERRORS) return `${outcome.toUpperCase()}, ${measure}: ${reason}`;
  const { older, newer } = meanPair(pairs);
  const means = `${older.toFixed(1)} → ${newer.toFixed(1)} on average under ${pairs.length} other timings`;
  return `${outcome.toUpperCase()}, ${measure}: ${means}${reason === null ? "" : ` (${reason})`}`;
}

export interface Summary {
  readonly seeds: number;
  readonly failures: number;
  /** This and the next three list the seeds that have such a finding. */
  readonly failed: readonly number[];
  readonly intended: readonly number[];
  readonly undecided: readonly number[];
  readonly noise: readonly number[];
}

export function summarize(comparisons: readonly Comparison[]): Summary {
  const seedsWith = (outcome: Finding["outcome"]): number[] =>
    seedsOf(comparisons.filter(({ findings }) => findings.some((each) => each.outcome === outcome)));
  return {
    seeds: seedsOf(comparisons).length,
    failures: seedsWith("loss").length,
    failed: seedsWith("loss"),
    intended: seedsWith("intended"),
    undecided: seedsWith("undecided"),
    noise: seedsWith("noise"),
  };
}

function seedsOf(comparisons: readonly Comparison[]): number[] {
  return [...new Set(comparisons.map(({ seed }) => seed))].toSorted((a, b) => a - b);
}

export function describeSummary({ seeds, failed, intended, undecided, noise }: Summary): string {
  const groups = Object.entries({ failed, intended, undecided, noise }).map(
    ([name, group]) => `${group.length} ${name}${group.length > 0 ? ` (${group.join(" ")})` : ""}`,
  );
  return `${seeds} seeds, ${groups.join(", ")}`;
}
