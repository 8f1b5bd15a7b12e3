/** `npm run simulate -- --actors` */
import { hunt, type Simulator } from "../../simulation/mutations/hunt.js";
import type { Simulation } from "../../simulation/simulations.js";
import { ACTOR_MUTATIONS } from "./mutations.js";
import { runOf } from "./runs.js";

async function tell(seed: number): ReturnType<Simulation["tell"]> {
  const run = runOf(seed);
  const [first] = (await run.run()).broken;
  const verdict = `seed ${seed} broke ${first === undefined ? "nothing" : `${first.invariant}: ${first.what}`}`;
  return { text: [...run.journal.lines, verdict].join("\n"), isGood: first === undefined };
}

const simulator: Simulator = {
  copied: [
    "test/actors/simulation",
    "test/actors/memory-inbox.ts",
    "test/workflows/simulation/dags.ts",
    "test/log/simulation",
  ],
  program: "test/actors/simulation/seed-worker.ts",
  folder: `actors-${process.pid}`,
  isGood: async (seed) => (await tell(seed)).isGood,
};

export const ACTORS: Simulation = {
  what: "durable actors on several hosts",
  program: new URL("seed-worker.ts", import.meta.url),
  compiled: "test/actors/simulation/seed-worker.js",
  mutations: ACTOR_MUTATIONS,
  runMutation: (mutation, options) => hunt(simulator, mutation, options),
  tell,
};
