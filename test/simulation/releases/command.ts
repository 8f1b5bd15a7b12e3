/** `npm run simulate -- --against RELEASE`: compares two builds on a range of seeds, and prints what it finds. */
import { loadBuild } from "./builds.js";
import { type Comparison, compareSeed } from "./compare.js";
import { describe, describeSummary, summarize } from "./report.js";

/** How many seeds a comparison runs by default. */
export const SEEDS = 300;

export interface CompareOptions {
  readonly older: string;
  readonly newer: string;
  readonly from: number;
  readonly count: number;
  readonly json: boolean;
}

/** Returns whether no seed has failed. */
export async function compareReleases({ older, newer, from, count, json }: CompareOptions): Promise<boolean> {
  const startedMs = performance.now();
  const builds = { older: await loadBuild(older), newer: await loadBuild(newer) };
  const comparisons: Comparison[] = [];
  for (let seed = from; seed < from + count; seed++) {
    const comparison = await compareSeed(builds, seed).catch((cause: unknown) => {
      throw new Error(`the program of seed ${seed} has thrown`, { cause });
    });
    comparisons.push(comparison);
    const isNotable = comparison.findings.some(({ outcome }) => outcome !== "noise");
    if (isNotable || count === 1) console.error(describe(builds, comparison));
  }
  const summary = summarize(comparisons);
  const seconds = Math.round((performance.now() - startedMs) / 1_000);
  console.log(json ? JSON.stringify(summary) : `${describeSummary(summary)}; ${seconds} s`);
  return summary.failures === 0;
}
