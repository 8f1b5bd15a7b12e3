/** Builds a simulation whose seeds run in a compiled `seed-worker.ts`, and whose runs keep a journal. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { hunt, ROOT, type Simulator } from "./mutations/hunt.js";
import type { SeedReport } from "./seed-worker.js";
import type { Simulation } from "./simulations.js";

interface Parts extends Pick<Simulation, "what" | "mutations">, Pick<Simulator, "copied"> {
  /** The folder of `seed-worker.ts`, relative to the package. */
  readonly folder: string;
  /** What a report's `calls` counts. */
  readonly unit: string;
  readonly replay: (seed: number) => Promise<SeedReport & { readonly journal: readonly string[] }>;
}

const TSC = join(ROOT, "node_modules/typescript/bin/tsc");
const COMPILING = "--ignoreConfig --noCheck --module nodenext --target es2023".split(" ");

export function compiledSimulation({ what, mutations, copied, folder, unit, replay }: Parts): Simulation {
  const worker = `${folder}/seed-worker`;
  const simulator: Simulator = {
    copied,
    program: `${worker}.js`,
    prepare: async (cwd) =>
      void (await promisify(execFile)(process.execPath, [TSC, ...COMPILING, `${worker}.ts`], { cwd })),
    isGood: async (seed) => (await replay(seed)).broken.length === 0,
  };
  return {
    what,
    program: pathToFileURL(join(ROOT, `${worker}.ts`)),
    compiled: `${worker}.js`,
    mutations,
    runMutation: (mutation, options) => hunt(simulator, mutation, options),
    tell: async (seed) => {
      const { broken, calls, journal } = await replay(seed);
      const verdict = `seed ${seed}, ${calls} ${unit}: ${broken[0]?.what ?? "broke nothing"}`;
      return { isGood: broken.length === 0, text: [...journal, verdict].join("\n") };
    },
  };
}
