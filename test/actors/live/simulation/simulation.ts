/** Live actors, for `npm run simulate -- --live`. */
import { compiledSimulation } from "../../../simulation/compiled-simulation.js";
import { LIVE_MUTATIONS } from "./mutations.js";
import { runOf } from "./run-of.js";

export const LIVE = compiledSimulation({
  what: "live actors and rooms in the replicas of an application, under reconnect storms and faults",
  folder: "test/actors/live/simulation",
  copied: [
    "test/actors/live/simulation",
    "test/coordination/simulation/slow-link.ts",
    "test/log/simulation",
    "test/simulation/routes/setup.ts",
    "test/simulation/seed-worker.ts",
  ],
  mutations: LIVE_MUTATIONS,
  unit: "calls",
  replay: async (seed) => {
    const run = runOf(seed);
    return { ...(await run.run()), journal: run.history.journal };
  },
});
