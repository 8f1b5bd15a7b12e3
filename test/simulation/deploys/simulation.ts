/** For `npm run simulate -- --deploys`. It has no mutations, because the release 0.13.0 shows that its rules can fail. */
import { compiledSimulation } from "../compiled-simulation.js";
import { simulateChosenBuild } from "./deploy-run.js";

export const DEPLOYS = compiledSimulation({
  what: "a tree with and without a deploy",
  folder: "test/simulation/deploys",
  copied: [],
  mutations: [],
  unit: "events and requests",
  replay: simulateChosenBuild,
});
