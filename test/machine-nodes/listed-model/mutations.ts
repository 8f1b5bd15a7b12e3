/** A known bug against each of the nine rules of listed children, in their order. */
import type { Edit, Mutation } from "../../simulation/mutations/mutation.js";
import { DEFAULT_RUNS } from "./histories.js";

function known(name: string, bug: string, edit: Edit): Mutation {
  return { name, bug, edits: [edit], withinSeeds: DEFAULT_RUNS };
}

const LISTED_CALLS = "src/machine-nodes/listed/listed-calls.ts";
const LISTED_CHILDREN = "src/machine-nodes/listed/listed-children.ts";

export const LISTED_MUTATIONS: readonly Mutation[] = [
  known("declared-in-slices", "only fifty new entries become children at once", {
    file: LISTED_CHILDREN,
    find: "due.flatMap((child) => records.declare(child));",
    replace: `due.slice(0, 50).flatMap((child) => records.declare(child));
    if (due.length > 50) this.#schedule();`,
  }),
  known("null-is-empty", "an unknown list stops the children", {
    file: "src/machine-nodes/listed/list-results.ts",
    find: 'return "unknown";',
    replace: "return [];",
  }),
  known("params-unread", "URLSearchParams are equal whatever they hold", {
    file: "src/machine-nodes/listed/equal-args.ts",
    find: 'tag === "Headers" || tag === "URLSearchParams"',
    replace: 'tag === "Headers"',
  }),
  known("held-unsorted", "children start in the order of the list that first had them", {
    file: "machines/supervision/first-starts.ts",
    find: "new Set([...listed, ...this.#held])",
    replace: "new Set([...this.#held, ...listed])",
  }),
  known("copy-replaces-unstarted", "a new copy of a function replaces a child that has yet to start", {
    file: "src/machine-nodes/listed/addressees.ts",
    find: "given.args, this.isUnstarted(child));",
    replace: "given.args, false);",
  }),
  known("call-does-not-wait", "a call for an entry that is not declared yet is rejected", {
    file: LISTED_CALLS,
    find: "work.router.submitTo(child.mailbox, call, rest);",
    replace: "call.sink.settle(rejectionOf(core, call, childId), call.id);",
  }),
  known("no-last-second", "a started child that leaves the list is stopped before it has its events", {
    file: "src/machine-nodes/listed/addressees.ts",
    find: "const LAST_EVENTS_MS = 1_000;",
    replace: "const LAST_EVENTS_MS = 0;",
  }),
  known("finished-runs-again", "a child whose machine has finished is restarted by default", {
    file: "src/tree/node/owned-children/owned-children.ts",
    find: "machine.noteDone(id);",
    replace: "",
  }),
];
