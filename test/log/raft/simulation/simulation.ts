/** `npm run simulate -- --raft`. */
import { hunt } from "../../../simulation/mutations/hunt.js";
import type { Mutation } from "../../../simulation/mutations/mutation.js";
import type { Simulation } from "../../../simulation/simulations.js";
import { RAFT_MUTATIONS } from "./mutations.js";
import { type Part, partOf, runSeed } from "./seeds.js";

export const RAFT: Simulation = {
  what: "Raft: its core, the engine on disks that tear, and the services on that",
  program: new URL("seed-worker.ts", import.meta.url),
  compiled: "test/log/raft/simulation/seed-worker.js",
  mutations: RAFT_MUTATIONS,
  runMutation: (mutation, options) => {
    const part = (["engine", "restores"] as const).find((each) => mutation.name.startsWith(`raft-${each}`)) ?? "core";
    const copied = ["test/log/raft/simulation", "test/simulation/linearizability", "test/coordination/simulation"];
    const isGood = async (seed: number): Promise<boolean> => (await runSeed(seed, part)).broken === null;
    return hunt(
      { copied, program: "test/log/raft/simulation/seed-worker.ts", isGood },
      huntedIn(part, mutation),
      options,
    );
  },
  tell: async (seed) => {
    const { broken, journal, operations, terms } = await runSeed(seed);
    const end = broken === null ? "broke nothing" : `${broken.atMs} BROKEN, ${broken.invariant}: ${broken.what}`;
    const lines = [
      `seed ${seed}, of the ${partOf(seed)}`,
      ...journal.slice(-80),
      end,
      `${operations} operations, ${terms} terms`,
    ];
    return { text: lines.join("\n"), isGood: broken === null };
  },
};

/** Every seed of the copy runs the part that has the bug. */
function huntedIn(part: Part, mutation: Mutation): Mutation {
  const edit = {
    file: "test/log/raft/simulation/seed-worker.ts",
    find: "runSeed(seed)",
    replace: `runSeed(seed, "${part}")`,
  };
  return { ...mutation, edits: [...mutation.edits, edit] };
}
