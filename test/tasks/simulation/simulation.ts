/** Boards, for `npm run simulate -- --tasks`. */
import { compiledSimulation } from "../../simulation/compiled-simulation.js";
import { BoardRun } from "./board-run.js";
import { BOARD_MUTATIONS } from "./mutations.js";

export const BOARDS = compiledSimulation({
  what: "boards whose tasks are created, claimed, failed and cancelled",
  folder: "test/tasks/simulation",
  copied: ["test/log/simulation", "test/simulation/linearizability", "test/coordination", "test/tasks"],
  mutations: BOARD_MUTATIONS,
  unit: "operations",
  replay: async (seed) => {
    const run = new BoardRun(seed);
    return { ...(await run.run()), journal: run.journal };
  },
});
