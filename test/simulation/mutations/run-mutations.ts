/** Known bugs of trees, and what has to notice them. */
import { build } from "esbuild";
import { simulate } from "fractal-tree/testing";
import { simulateFleet } from "../fleet/fleet-run.js";
import { COORDINATION_MUTATIONS } from "./coordination.js";
import { hunt, type MutationResult, type MutationRun, type Simulator } from "./hunt.js";
import type { Mutation } from "./mutation.js";
import { SUPERVISION_MUTATIONS } from "./supervision.js";
import { simulatePeak } from "../peaks/peak-run.js";

export const MUTATIONS: readonly Mutation[] = [...COORDINATION_MUTATIONS, ...SUPERVISION_MUTATIONS];

const trees: Simulator = {
  copied: ["tsconfig.json", "test/simulation"],
  program: "test/simulation/seed-worker.ts",
  prepare: async (folder) => {
    const entryPoints = ["machines/**/*.ts", "src/**/*.ts"];
    await build({ absWorkingDir: folder, entryPoints, outbase: ".", outdir: "dist", target: "node20" });
  },
  isGood: async (seed, nodes) =>
    (await simulate({ seed, nodes })).broken.length === 0 &&
    (await simulateFleet(seed)).broken.length === 0 &&
    (await simulatePeak(seed)).broken.length === 0,
};

export function runMutation(mutation: Mutation, options: MutationRun = {}): Promise<MutationResult> {
  return hunt(trees, mutation, options);
}
