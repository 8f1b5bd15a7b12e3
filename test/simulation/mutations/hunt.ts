/**
 * Proves that a simulator finds bugs: makes a copy of the sources with one known bug, and runs seeds until one breaks something.
 *
 * The copies lie in `.mutations/`, inside the package, so that its dependencies are found.
 */
import { cp, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { runSeeds, type RunSeedsOptions } from "../run-seeds.js";
import type { SeedReport } from "../seed-worker.js";
import { applyEdit, type Mutation } from "./mutation.js";

export const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

export interface MutationResult {
  readonly mutation: Mutation;
  /** What noticed it; null when nothing did. */
  readonly caughtBy: SeedReport | null;
  /** Seeds that were run. */
  readonly seeds: number;
}

export interface MutationRun {
  readonly jobs?: number;
  readonly nodes?: number;
}

export interface Simulator {
  /** Files and folders that it needs, besides `machines`, `src` and the package's manifest. */
  readonly copied: readonly string[];
  /** Runs seeds; one of these files. */
  readonly program: string;
  /** One name for all copies, so that tsx compiles each file once. They must then run in turn. @default the mutation's */
  readonly folder?: string;
  /** Makes the copy ready to run. */
  prepare?(folder: string): Promise<void>;
  /** Whether a seed breaks nothing without the mutation: it would prove nothing. */
  isGood(seed: number, nodes: number): Promise<boolean>;
}

export async function hunt(
  simulator: Simulator,
  mutation: Mutation,
  { jobs, nodes = 60 }: MutationRun,
): Promise<MutationResult> {
  const folder = join(ROOT, ".mutations", simulator.folder ?? mutation.name);
  try {
    await copyWith(mutation, folder, simulator.copied);
    await simulator.prepare?.(folder);
    const program = pathToFileURL(join(folder, simulator.program));
    const options = {
      ...(jobs === undefined ? {} : { jobs }),
      nodes: mutation.nodes ?? nodes,
      program,
      stopsAtFirst: true,
    };
    return await runUntilCaught(simulator, mutation, options);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function runUntilCaught(
  simulator: Simulator,
  mutation: Mutation,
  options: Omit<RunSeedsOptions, "from" | "count">,
): Promise<MutationResult> {
  const { withinSeeds } = mutation;
  let from = 1;
  while (from <= withinSeeds) {
    const { failed, seeds } = await runSeeds({ ...options, from, count: withinSeeds - from + 1 });
    for (const report of failed) {
      if (await simulator.isGood(report.seed, options.nodes)) return { mutation, caughtBy: report, seeds: report.seed };
    }
    from += seeds;
  }
  return { mutation, caughtBy: null, seeds: withinSeeds };
}

async function copyWith({ edits }: Mutation, folder: string, copied: readonly string[]): Promise<void> {
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { recursive: true });
  for (const name of ["machines", "src", "package.json", ...copied]) {
    await cp(join(ROOT, name), join(folder, name), { recursive: true });
  }
  for (const edit of edits) {
    const file = join(folder, edit.file);
    await writeFile(file, applyEdit(await readFile(file, "utf8"), edit));
  }
}
