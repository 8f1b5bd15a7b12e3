/** Faulty children alone, for `npm run simulate -- --confined`. */
import { compiledSimulation } from "../compiled-simulation.js";
import { simulateConfined } from "./confined-run.js";
import { CONFINED_MUTATIONS } from "./mutations.js";

export const CONFINED = compiledSimulation({
  what: "only the faulty children: trees with the option confine",
  folder: "test/simulation/confined",
  copied: ["test/simulation/confined", "test/simulation/fleet"],
  mutations: CONFINED_MUTATIONS,
  unit: "judged requests",
  replay: simulateConfined,
});
