/** For `npm run simulate -- --upgrades`. It has no mutations, because the release 0.13.0 shows that its rules can fail. */
import { compiledSimulation } from "../compiled-simulation.js";
import { simulateUpgrade } from "./upgrade-run.js";

export const UPGRADES = compiledSimulation({
  what: "durable work with and without a deploy, which may change the code",
  folder: "test/simulation/upgrades",
  copied: [],
  mutations: [],
  unit: "requests",
  replay: simulateUpgrade,
});
