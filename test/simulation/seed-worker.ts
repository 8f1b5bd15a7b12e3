/** Runs a tree and a fleet for each seed that it is sent, and reports how they went. */
import { simulate } from "fractal-tree/testing";
import { simulateFleet } from "./fleet/fleet-run.js";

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
  const fleet = await simulateFleet(seed);
  return { ...tree, broken: fleet.broken, steps: steps + fleet.steps };
}

process.on("message", (order: SeedOrder) => void run(order).then((report) => process.send?.(report)));
