/** Peaks alone, for `npm run simulate -- --peaks`. */
import { compiledSimulation } from "../compiled-simulation.js";
import { PEAK_MUTATIONS } from "./mutations.js";
import { simulatePeak } from "./peak-run.js";

export const PEAKS = compiledSimulation({
  what: "only the peaks: nodes and pools under overload, and their recovery",
  folder: "test/simulation/peaks",
  copied: ["test/simulation/peaks", "test/simulation/fleet"],
  mutations: PEAK_MUTATIONS,
  unit: "calls",
  replay: simulatePeak,
});
