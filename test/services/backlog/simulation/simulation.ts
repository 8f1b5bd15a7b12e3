/** Backlogs, for `npm run simulate -- --backlog`. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { hunt, ROOT, type Simulator } from "../../../simulation/mutations/hunt.js";
import type { Simulation } from "../../../simulation/simulations.js";
import { BacklogRun } from "./backlog-run.js";
import { BACKLOG_MUTATIONS } from "./mutations.js";

const WORKER = "test/services/backlog/simulation/seed-worker";
const COMPILING = "--ignoreConfig --noCheck --module nodenext --target es2023".split(" ");

const simulator: Simulator = {
  copied: ["test/log/simulation", "test/linearizability", "test/services"],
  program: `${WORKER}.js`,
  prepare: async (cwd) =>
    void (await promisify(execFile)(`${ROOT}/node_modules/.bin/tsc`, [...COMPILING, `${WORKER}.ts`], { cwd })),
  isGood: async (seed) => (await BACKLOGS.tell(seed, 0)).isGood,
};

export const BACKLOGS: Simulation = {
  what: "backlogs whose rows are admitted through changes of root",
  program: new URL("seed-worker.ts", import.meta.url),
  compiled: `${WORKER}.js`,
  mutations: BACKLOG_MUTATIONS,
  runMutation: (mutation, options) => hunt(simulator, mutation, options),
  tell: async (seed) => {
    const run = new BacklogRun(seed);
    const { broken, calls } = await run.run();
    const verdict = `seed ${seed}, ${calls} operations: ${broken[0]?.what ?? "broke nothing"}`;
    return { isGood: broken.length === 0, text: [...run.journal, verdict].join("\n") };
  },
};
