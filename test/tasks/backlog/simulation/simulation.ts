/** Backlogs, for `npm run simulate -- --backlog`. */
import { compiledSimulation } from "../../../simulation/compiled-simulation.js";
import { BacklogRun } from "./backlog-run.js";
import { BACKLOG_MUTATIONS } from "./mutations.js";

export const BACKLOGS = compiledSimulation({
  what: "backlogs whose rows are admitted through changes of root",
  folder: "test/tasks/backlog/simulation",
  copied: ["test/log/simulation", "test/simulation/linearizability", "test/coordination", "test/tasks"],
  mutations: BACKLOG_MUTATIONS,
  unit: "operations",
  replay: async (seed) => {
    const run = new BacklogRun(seed);
    return { ...(await run.run()), journal: run.journal };
  },
});
