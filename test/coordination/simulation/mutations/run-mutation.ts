/** Known bugs of the log and its services, and what has to notice them. */
import { build } from "esbuild";
import { LOG_MUTATIONS } from "../../../log/simulation/mutations.js";
import { hunt, type MutationResult, type MutationRun, type Simulator } from "../../../simulation/mutations/hunt.js";
import type { Mutation } from "../../../simulation/mutations/mutation.js";
import { tellServices } from "../tell.js";
import { GUARANTEE_MUTATIONS } from "./guarantee-mutations.js";
import { SERVICES_MUTATIONS } from "./mutations.js";

export const AGREEMENT_MUTATIONS: readonly Mutation[] = [
  ...LOG_MUTATIONS,
  ...SERVICES_MUTATIONS,
  ...GUARANTEE_MUTATIONS,
];

const WORKER = "test/coordination/simulation/seed-worker";

/** Most bugs are caught by the same few seeds. */
const verdicts: Record<number, boolean> = {};

const services: Simulator = {
  copied: ["test/log/simulation", "test/simulation/linearizability", "test/coordination/simulation"],
  program: `${WORKER}.js`,
  prepare: async (folder) => {
    const program = { entryPoints: [`${WORKER}.ts`], outfile: `${WORKER}.js` };
    await build({
      ...program,
      absWorkingDir: folder,
      bundle: true,
      packages: "external",
      format: "esm",
      target: "node20",
      platform: "node",
    });
  },
  isGood: async (seed) => (verdicts[seed] ??= (await tellServices(seed)).isGood),
};

export function runAgreementMutation(mutation: Mutation, options: MutationRun = {}): Promise<MutationResult> {
  return hunt(services, mutation, options);
}
