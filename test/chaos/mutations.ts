/** Bugs that the chaos run of a tree must notice. */
import { IGNORES_ANCESTORS_LEASE } from "../simulation/mutations/lease-edits.js";
import type { Mutation } from "../simulation/mutations/mutation.js";

interface TreeMutation extends Pick<Mutation, "name" | "bug" | "edits"> {
  /** A part of the violation that a run must report. */
  readonly violation: string;
}

export const TREE_MUTATIONS: readonly TreeMutation[] = [
  {
    name: "stale-children-run",
    bug: "The children in a replaced process start handlers, because they ask only their parent in that process.",
    violation: "ran a call of c.g.inner",
    edits: [IGNORES_ANCESTORS_LEASE],
  },
];
