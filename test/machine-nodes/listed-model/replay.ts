/** The histories that the property test draws by default, one at a time, for the runner of mutations. */
import * as fc from "fast-check";
import type { SeedReport } from "../../simulation/seed-worker.js";
import { check } from "./check.js";
import { longHistories, RUNS_PER_LONG, shortHistories } from "./histories.js";
import { BrokenRule } from "./model.js";

/** The default of `TEST_SEED`. */
const PROPERTY_SEED = 1;

/** Checks the short history with this number, and a long one at each `RUNS_PER_LONG`th. */
export async function replay(seed: number): Promise<SeedReport & { readonly journal: readonly string[] }> {
  const report = { seed, steps: 0, nodes: 0, calls: 0, handovers: 0, recoveryMs: 0, journal: [] };
  const histories = fc.sample(shortHistories, { seed: PROPERTY_SEED, numRuns: seed }).slice(-1);
  if (seed % RUNS_PER_LONG === 0) {
    histories.push(...fc.sample(longHistories, { seed: PROPERTY_SEED, numRuns: seed / RUNS_PER_LONG }).slice(-1));
  }
  try {
    for (const history of histories) await check(history);
    return { ...report, broken: [] };
  } catch (error) {
    if (!(error instanceof BrokenRule)) throw error;
    return { ...report, broken: [{ invariant: "model", what: error.message, atMs: 0 }] };
  }
}
