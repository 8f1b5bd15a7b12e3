/** Direct routes, for `npm run simulate -- --routes`. */
import { compiledSimulation } from "../compiled-simulation.js";
import { ROUTE_MUTATIONS } from "./mutations.js";

export const ROUTES = compiledSimulation({
  what: "direct routes to a pool, under deploys, faults and changing rules",
  folder: "test/simulation/routes",
  copied: ["test/simulation/routes", "test/simulation/packed-release.ts", "test/versions/fb408a5.tgz"],
  mutations: ROUTE_MUTATIONS,
  unit: "calls",
  replay: async (seed) => {
    // It unpacks an old release, which the other simulations do not need.
    const { RoutesRun } = await import("./routes-run.js");
    const run = new RoutesRun(seed);
    return { ...(await run.run()), journal: run.history.journal };
  },
});
