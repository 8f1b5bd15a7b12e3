/** A parent and its children, for `npm run simulate -- --children`. */
import { compiledSimulation } from "../compiled-simulation.js";
import { simulateChildren } from "./children-run.js";
import { CHILDREN_MUTATIONS } from "./mutations.js";

export const CHILDREN = compiledSimulation({
  what: "what a parent's machine hears of its children, and whom its events reach",
  folder: "test/simulation/children",
  copied: ["test/simulation/children", "test/simulation/fleet"],
  mutations: CHILDREN_MUTATIONS,
  unit: "events",
  replay: simulateChildren,
});
