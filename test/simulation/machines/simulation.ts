/** Trees of machines, for `npm run simulate -- --machines`. */
import { compiledSimulation } from "../compiled-simulation.js";
import { simulateMachines } from "./machines-run.js";
import { MACHINE_MUTATIONS } from "./mutations.js";

export const MACHINES = compiledSimulation({
  what: "trees of users' machines, their listed children, events and troubles",
  folder: "test/simulation/machines",
  copied: ["test/simulation/machines", "test/simulation/fleet"],
  mutations: MACHINE_MUTATIONS,
  unit: "events",
  replay: simulateMachines,
});
