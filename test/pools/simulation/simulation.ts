/** Pools, for `npm run simulate -- --pools`. */
import { compiledSimulation } from "../../simulation/compiled-simulation.js";
import { PoolRun } from "./pool-run.js";
import { POOL_MUTATIONS } from "./mutations.js";

export const POOLS = compiledSimulation({
  what: "pools whose members are deployed, fail and die under load",
  folder: "test/pools/simulation",
  copied: ["test/pools/simulation"],
  mutations: POOL_MUTATIONS,
  unit: "calls",
  replay: async (seed) => {
    const run = new PoolRun(seed);
    return { ...(await run.run()), journal: run.ledger.journal };
  },
});
