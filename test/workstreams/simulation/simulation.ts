/** `npm run simulate -- --workstreams` */
import { hunt, type MutationRun } from "../../simulation/mutations/hunt.js";
import type { Mutation } from "../../simulation/mutations/mutation.js";
import { WORKSTREAM_MUTATIONS } from "./mutations.js";
import { WorkstreamsRun } from "./workstreams-run.js";

async function tell(seed: number) {
  const run = new WorkstreamsRun(seed);
  const { broken } = await run.run();
  return { isGood: broken === null, text: `${run.journal.join("\n")}\nseed ${seed}: ${broken ?? "broke nothing"}` };
}

const simulator = {
  copied: [
    "test/log/simulation",
    "test/simulation/linearizability",
    "test/coordination/simulation",
    "test/workstreams/simulation",
  ],
  program: "test/workstreams/simulation/seed-worker.ts",
  isGood: async (seed: number) => (await tell(seed)).isGood,
};

export const WORKSTREAMS = {
  what: "groups of workstreams with their guardian, on a board and a log",
  program: new URL("seed-worker.ts", import.meta.url),
  compiled: "test/workstreams/simulation/seed-worker.js",
  mutations: WORKSTREAM_MUTATIONS,
  runMutation: (mutation: Mutation, options: MutationRun) => hunt(simulator, mutation, options),
  tell,
};
