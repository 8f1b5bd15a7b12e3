/** Queues with and without a backlog, for `npm run simulate -- --turns`. */
import { compiledSimulation } from "../../../simulation/compiled-simulation.js";
import { TURNS_MUTATIONS } from "./mutations.js";
import { runTurns } from "./turns-run.js";

export const TURNS = compiledSimulation({
  what: "the order in which tenants' tasks start, with and without a backlog",
  folder: "test/tasks/backlog/turns",
  copied: ["test/tasks/backlog/turns"],
  mutations: TURNS_MUTATIONS,
  unit: "starts",
  replay: (seed) => Promise.resolve(runTurns(seed)),
});
