/** Known bugs of the log and its services, and what has to notice them. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { LOG_MUTATIONS } from "../../../log/simulation/mutations.js";
import {
  hunt,
  type MutationResult,
  type MutationRun,
  ROOT,
  type Simulator,
} from "../../../simulation/mutations/hunt.js";
import type { Mutation } from "../../../simulation/mutations/mutation.js";
import { tellServices } from "../tell.js";
import { GUARANTEE_MUTATIONS } from "./guarantee-mutations.js";
import { SERVICES_MUTATIONS } from "./mutations.js";

export const AGREEMENT_MUTATIONS: readonly Mutation[] = [
  ...LOG_MUTATIONS,
  ...SERVICES_MUTATIONS,
  ...GUARANTEE_MUTATIONS,
];

const WORKER = "test/services/simulation/seed-worker";

/** Most bugs are caught by the same few seeds. */
const verdicts: Record<number, boolean> = {};

const services: Simulator = {
  copied: ["test/log/simulation", "test/linearizability", "test/services/simulation"],
  program: `${WORKER}.js`,
  prepare: async (folder) => {
    const options = ["--ignoreConfig", "--noCheck", "--target", "es2023", "--module", "nodenext"];
    await promisify(execFile)(join(ROOT, "node_modules/.bin/tsc"), [...options, `${WORKER}.ts`], { cwd: folder });
  },
  isGood: async (seed) => (verdicts[seed] ??= (await tellServices(seed)).isGood),
};

export function runAgreementMutation(mutation: Mutation, options: MutationRun = {}): Promise<MutationResult> {
  return hunt(services, mutation, options);
}
