/** `npm run simulate -- --against RELEASE`: compares two builds on a range of seeds, and prints what it finds. */
import { type ChildProcess, fork } from "node:child_process";
import { availableParallelism } from "node:os";
import type { Comparison } from "./compare.js";
import { type BuildNames, describe, describeSummary, summarize } from "./report.js";

/** How many seeds a comparison runs by default. */
export const SEEDS = 300;

export interface CompareOptions extends BuildNames {
  readonly from: number;
  readonly count: number;
  /** How many processes share the seeds. @default one for each core */
  readonly jobs?: number;
  readonly json: boolean;
}

const WORKER = new URL("seed-worker.ts", import.meta.url);

/** Returns whether no seed has failed. */
export async function compareReleases(options: CompareOptions): Promise<boolean> {
  const { older, newer, from, count, jobs = availableParallelism(), json } = options;
  const startedMs = performance.now();
  const comparisons: Comparison[] = [];
  let nextSeed = from;
  const work = async (worker: ChildProcess): Promise<void> => {
    while (nextSeed < from + count) {
      for (const comparison of await compareIn(worker, nextSeed++)) {
        comparisons.push(comparison);
        const isNotable = comparison.findings.some(({ outcome }) => outcome !== "noise");
        if (isNotable || count === 1) console.error(describe(options, comparison));
      }
    }
  };
  const execArgv = ["--max-semi-space-size=64", "--import", "tsx"];
  const workers = Array.from({ length: Math.min(jobs, count) }, () => fork(WORKER, [older, newer], { execArgv }));
  try {
    await Promise.all(workers.map(work));
  } finally {
    for (const worker of workers) worker.kill();
  }
  const summary = summarize(comparisons);
  const seconds = Math.round((performance.now() - startedMs) / 1_000);
  console.log(json ? JSON.stringify(summary) : `${describeSummary(summary)}; ${seconds} s`);
  return summary.failures === 0;
}

/** A worker prints what a program has thrown, and exits. */
function compareIn(worker: ChildProcess, seed: number): Promise<readonly Comparison[]> {
  return new Promise((resolve, reject) => {
    const exited = (): void => reject(new Error(`the process that compared seed ${seed} has exited`));
    worker.once("exit", exited);
    worker.once("message", (comparisons: readonly Comparison[]) => {
      worker.off("exit", exited);
      resolve(comparisons);
    });
    worker.send(seed);
  });
}
