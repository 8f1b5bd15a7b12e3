/** Pools, for `npm run simulate -- --pools`. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { hunt, ROOT, type Simulator } from "../../simulation/mutations/hunt.js";
import type { Simulation } from "../../simulation/simulations.js";
import { PoolRun } from "./pool-run.js";
import { POOL_MUTATIONS } from "./mutations.js";

const WORKER = "test/pools/simulation/seed-worker";
const COMPILING = "--ignoreConfig --noCheck --module nodenext --target es2023".split(" ");

const simulator: Simulator = {
  copied: ["test/pools/simulation"],
  program: `${WORKER}.js`,
  prepare: async (cwd) =>
    void (await promisify(execFile)(`${ROOT}/node_modules/.bin/tsc`, [...COMPILING, `${WORKER}.ts`], { cwd })),
  isGood: async (seed) => (await POOLS.tell(seed, 0)).isGood,
};

export const POOLS: Simulation = {
  what: "pools whose members are deployed, fail and die under load",
  program: new URL("seed-worker.ts", import.meta.url),
  compiled: `${WORKER}.js`,
  mutations: POOL_MUTATIONS,
  runMutation: (mutation, options) => hunt(simulator, mutation, options),
  tell: async (seed) => {
    const run = new PoolRun(seed);
    const { broken, calls } = await run.run();
    const verdict = `seed ${seed}, ${calls} calls: ${broken[0]?.what ?? "broke nothing"}`;
    return { isGood: broken.length === 0, text: [...run.ledger.journal, verdict].join("\n") };
  },
};
