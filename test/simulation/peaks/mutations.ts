/** Known bugs of nodes and pools under overload. */
import type { Edit, Mutation } from "../mutations/mutation.js";

const NEVER_SKIPS: Edit = {
  file: "src/tree/calls/load-shedder.ts",
  find: "if (nowMs >= this.#shedsUntilMs) return false;",
  replace: "if (nowMs >= 0) return false;",
};

const BLAMES_WAITING: Edit = {
  file: "src/pools/member.ts",
  find: 'return code === "DEADLINE_EXCEEDED" ||',
  replace: "return",
};

export const PEAK_MUTATIONS: readonly Mutation[] = [
  {
    name: "starts-hopeless-calls",
    bug: "a queue starts its oldest call, although that has no time left",
    edits: [NEVER_SKIPS],
    withinSeeds: 10,
  },
  {
    name: "peak-ejects-members",
    bug: "as in 0.6.0, no call is skipped, and the timeouts eject half of a pool",
    edits: [NEVER_SKIPS, BLAMES_WAITING],
    withinSeeds: 10,
  },
];
