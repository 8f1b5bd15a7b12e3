/** Known bugs in the rule for what is in memory. */
import type { Edit, Mutation } from "../../../simulation/mutations/mutation.js";

const ROOM = "machines/tasks/backlog/room.ts";
const PLAN = "machines/tasks/backlog/plan.ts";

/** Lets one tenant hold more than a window, as release 0.3.0 does. */
const REDRIVEN_STAY: Edit = {
  file: "machines/tasks/creation.ts",
  find: "if (spillRedriven(board, task)) return;",
  replace: "",
};

const BUGS: readonly (Edit & Pick<Mutation, "name" | "bug"> & { readonly also?: Edit })[] = [
  {
    name: "one-share-for-all",
    bug: "one tenant's redriven tasks use up the share of the others",
    file: "machines/tasks/backlog/window.ts",
    find: "return fairKey === null ? group :",
    replace: "return true ? group :",
    also: REDRIVEN_STAY,
  },
  {
    name: "lanes-take-turns",
    bug: "the feeder serves lanes instead of tenants, so a tenant with a limit for each order gets most turns",
    file: PLAN,
    find: "({ task }) => task.fairKey",
    replace: "() => null",
  },
  {
    name: "limit-has-one-share",
    bug: "redriven tasks at a limit keep another tenant out of its line",
    file: ROOM,
    find: "Math.min(own * candidate.weight, atAllLimits.own)",
    replace: "countAt(board, gate)",
    also: REDRIVEN_STAY,
  },
  {
    name: "newest-lane-first",
    bug: "a tenant's later orders are read before its earlier ones",
    file: PLAN,
    find: "readySince(one) - readySince(other)",
    replace: "readySince(other) - readySince(one)",
  },
];

export const TURNS_MUTATIONS: readonly Mutation[] = BUGS.map(({ name, bug, also, ...edit }) => ({
  name,
  bug,
  edits: also === undefined ? [edit] : [edit, also],
  withinSeeds: 300,
}));
