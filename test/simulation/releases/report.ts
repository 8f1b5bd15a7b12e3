/** Writes the results of comparisons for a reader. */
import { CURRENT } from "./builds.js";
import { type Builds, type Comparison, type Finding, hasLoss, meanPair } from "./compare.js";

/** The seed, its program, both builds' results, and the command that replays it. */
export function describe(builds: Builds, comparison: Comparison): string {
  const { seed, program, older, newer, findings } = comparison;
  const results = Object.entries(older).map(
    ([name, { count, of }]) => `  ${name}: ${count} → ${newer[name]?.count} of ${of}`,
  );
  const build = builds.newer.name === CURRENT ? "" : ` --build ${builds.newer.name}`;
  return [
    `seed ${seed}, ${builds.older.name} → ${builds.newer.name}: ${JSON.stringify(program)}`,
    ...results,
    ...findings.map((finding) => `  ${describeFinding(finding)}`),
    `  replay: npm run simulate -- --against ${builds.older.name}${build} --seed ${seed}`,
  ].join("\n");
}

function describeFinding({ measure, outcome, pairs, reason }: Finding): string {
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
    comparisons.filter(({ findings }) => findings.some((each) => each.outcome === outcome)).map(({ seed }) => seed);
  return {
    seeds: comparisons.length,
    failures: comparisons.filter(hasLoss).length,
    failed: seedsWith("loss"),
    intended: seedsWith("intended"),
    undecided: seedsWith("undecided"),
    noise: seedsWith("noise"),
  };
}

export function describeSummary({ seeds, failed, intended, undecided, noise }: Summary): string {
  const groups = Object.entries({ failed, intended, undecided, noise }).map(
    ([name, group]) => `${group.length} ${name}${group.length > 0 ? ` (${group.join(" ")})` : ""}`,
  );
  return `${seeds} seeds, ${groups.join(", ")}`;
}
