/** Known bugs of pools, which the simulator has to notice. */
import type { Mutation } from "../../simulation/mutations/mutation.js";

const BALANCER = "src/pools/balancer.ts";

const BUGS = [
  [
    "pool-repeats-lost-calls",
    "a call that may have begun goes to another member",
    BALANCER,
    "const isForAnother = ",
    'const isForAnother = outcome.status === "unknown" || ',
  ],
  ["pool-forgets-ids", "an id that has run is given to another member", BALANCER, "if (isKept) ", "if (false) "],
  ["pool-passes-refusals-on", "callers hear that a member drains", BALANCER, '  "DRAINING",\n', ""],
  [
    "pool-of-two",
    "the next member serves while the last one still works",
    "src/pools/members.ts",
    "last.load > 0 || ",
    "",
  ],
  [
    "pool-ends-members",
    "a parent that stops takes the members with it",
    "src/pools/pool-runtime.ts",
    "      isTree,",
    "      isTree: true,",
  ],
  [
    "pool-denies-begun-calls",
    "a parent that ends tells that running calls have not started",
    BALANCER,
    "const lost = entry.attempt === null",
    "const lost = true",
  ],
] as const;

export const POOL_MUTATIONS: readonly Mutation[] = BUGS.map(([name, bug, file, find, replace]) => ({
  name,
  bug,
  edits: [{ file, find, replace }],
  withinSeeds: 300,
}));
