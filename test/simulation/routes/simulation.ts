/** Direct routes, for `npm run simulate -- --routes`. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { hunt, ROOT, type Simulator } from "../mutations/hunt.js";
import type { Simulation } from "../simulations.js";
import { ROUTE_MUTATIONS } from "./mutations.js";

const WORKER = "test/simulation/routes/seed-worker";
const COMPILING = "--ignoreConfig --noCheck --module nodenext --target es2023".split(" ");

const simulator: Simulator = {
  copied: ["test/simulation/routes", "test/simulation/packed-release.ts", "test/versions/fb408a5.tgz"],
  program: `${WORKER}.js`,
  prepare: async (cwd) =>
    void (await promisify(execFile)(`${ROOT}/node_modules/.bin/tsc`, [...COMPILING, `${WORKER}.ts`], { cwd })),
  isGood: async (seed) => (await ROUTES.tell(seed, 0)).isGood,
};

export const ROUTES: Simulation = {
  what: "direct routes to a pool, under deploys, faults and changing rules",
  program: new URL("seed-worker.ts", import.meta.url),
  compiled: `${WORKER}.js`,
  mutations: ROUTE_MUTATIONS,
  runMutation: (mutation, options) => hunt(simulator, mutation, options),
  tell: async (seed) => {
    // It unpacks an old release, which the other simulations do not need.
    const { RoutesRun } = await import("./routes-run.js");
    const run = new RoutesRun(seed);
    const { broken, calls } = await run.run();
    const verdict = `seed ${seed}, ${calls} calls: ${broken[0]?.what ?? "broke nothing"}`;
    return { isGood: broken.length === 0, text: [...run.history.journal, verdict].join("\n") };
  },
};
