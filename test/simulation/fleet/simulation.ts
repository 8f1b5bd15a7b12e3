/** Fleets alone, for `npm run simulate -- --fleet`. */
import { compiledSimulation } from "../compiled-simulation.js";
import { simulateFleet } from "./fleet-run.js";
import { FLEET_MUTATIONS } from "./mutations.js";

export const FLEET = compiledSimulation({
  what: "only the fleets: autonomous nodes, their documents and reported state",
  folder: "test/simulation/fleet",
  copied: ["test/simulation/fleet"],
  mutations: FLEET_MUTATIONS,
  unit: "changes",
  replay: simulateFleet,
});
