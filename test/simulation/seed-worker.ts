/** Runs a tree, a fleet, a peak and a faulty child for each seed that it is sent, and reports how they went. */
import { simulate } from "fractal-tree/testing";
import { simulateConfined } from "./confined/confined-run.js";
import { simulateFleet } from "./fleet/fleet-run.js";
import { simulatePeak } from "./peaks/peak-run.js";

export interface SeedOrder {
  readonly seed: number;
  readonly nodes: number;
}

export interface BrokenRule {
  readonly invariant: string;
  readonly what: string;
  readonly atMs: number;
}

export interface SeedReport {
  readonly seed: number;
  readonly broken: readonly BrokenRule[];
  readonly steps: number;
  readonly nodes: number;
  readonly calls: number;
  readonly handovers: number;
  readonly recoveryMs: number;
}

async function run(order: SeedOrder): Promise<SeedReport> {
  const { seed, broken, steps, nodes, calls, handovers, recoveryMs } = await simulate(order);
  const tree = { seed, broken, steps, nodes, calls, handovers, recoveryMs };
  if (broken.length > 0) return tree;
  const parts = [await simulateFleet(seed), await simulatePeak(seed), await simulateConfined(seed)];
  const allSteps = parts.reduce((sum, part) => sum + part.steps, steps);
  return { ...tree, broken: parts.flatMap((part) => part.broken), steps: allSteps };
}

process.on("message", (order: SeedOrder) => void run(order).then((report) => process.send?.(report)));
