/** Direct routes, for `npm run simulate -- --routes`. */
import { compiledSimulation } from "../compiled-simulation.js";
import { ROUTE_MUTATIONS } from "./mutations.js";
import { RoutesRun } from "./routes-run.js";

export const ROUTES = compiledSimulation({
  what: "direct routes to a pool, and streams, under deploys, faults and changing rules",
  folder: "test/simulation/routes",
  copied: ["test/simulation"],
  mutations: ROUTE_MUTATIONS,
  unit: "calls",
  replay: async (seed) => {
    const run = new RoutesRun(seed);
    return { ...(await run.run()), journal: run.history.journal };
  },
});
