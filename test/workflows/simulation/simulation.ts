/** `npm run simulate -- --workflows` */
import { hunt, type MutationRun } from "../../simulation/mutations/hunt.js";
import type { Mutation } from "../../simulation/mutations/mutation.js";
import { WORKFLOW_MUTATIONS } from "./mutations.js";
import { WorkflowsRun } from "./workflows-run.js";

async function tell(seed: number) {
  const run = new WorkflowsRun(seed);
  const { broken } = await run.run();
  return { text: [...run.journal, `seed ${seed} broke ${broken ?? "nothing"}`].join("\n"), isGood: broken === null };
}

const simulator = {
  copied: [
    "test/workflows/simulation",
    "test/workflows/features",
    "test/tree/node/kit.ts",
    "test/tree/node/process.ts",
  ],
  program: "test/workflows/simulation/seed-worker.ts",
  isGood: async (seed: number) => (await tell(seed)).isGood,
};

export const WORKFLOWS = {
  what: "random DAGs on several orchestrators",
  program: new URL("seed-worker.ts", import.meta.url),
  compiled: "test/workflows/simulation/seed-worker.js",
  mutations: WORKFLOW_MUTATIONS,
  runMutation: (mutation: Mutation, options: MutationRun) => hunt(simulator, mutation, options),
  tell,
};
