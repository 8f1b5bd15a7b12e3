/** Known bugs that need roots with locks of their own, orderly stops, impatient callers, bursts, two trees or unusual limits. */
import type { Mutation } from "../../../simulation/mutations/mutation.js";

export const GUARANTEE_MUTATIONS: readonly Mutation[] = [
  {
    name: "lease-by-path",
    bug: "a root that stops ends the first lease at its path, which may be that of a cut-off root",
    withinSeeds: 100,
    edits: [
      {
        file: "src/coordination/host/host-decisions.ts",
        find: 'leaseOfBoot(tables, boot) ?? "", path)',
        replace: "Array.from(allLeases(tables)).find(([, lease]) => lease.path === path)?.[0] ?? boot, path)",
      },
    ],
  },
  {
    name: "freed-before-holders-know",
    bug: "a root that stops frees its own locks before it tells their holders",
    withinSeeds: 100,
    edits: [
      {
        file: "src/root/hosting.ts",
        find: "await releaseOwnLease(node, stop.signal);",
        replace: "",
      },
    ],
  },
  {
    name: "silence-not-inherited",
    bug: "each root counts a lease's silence from zero, so short-lived roots never free a lock",
    withinSeeds: 100,
    edits: [
      {
        file: "machines/log/lease-book.ts",
        find: "sinceMs.get(id) ?? listenedMs",
        replace: "listenedMs",
      },
    ],
  },
  {
    name: "silence-not-reset",
    bug: "a request does not reset the logged silence, so a later root ends a live lease",
    withinSeeds: 300,
    edits: [
      {
        file: "src/coordination/host/host-decisions.ts",
        find: "const reset = resetSilence(tables, lease);",
        replace: "const reset = [];",
      },
    ],
  },
  {
    name: "given-up-write-overtaken",
    bug: "later writes do not wait for a write that was sent and given up",
    withinSeeds: 300,
    edits: [
      {
        file: "src/coordination/client/proposals.ts",
        find: "pending.barrier >= oldest || ",
        replace: "",
      },
    ],
  },
  {
    name: "unbounded-burst",
    bug: "a client sends all its requests at once, and its renewals wait behind them",
    withinSeeds: 100,
    edits: [
      {
        file: "src/coordination/client/flow-window.ts",
        find: "return this.#usedBytes <= NEARLY_EMPTY_BYTES || this.#usedBytes + bytes <= this.#sizeBytes;",
        replace: "return true;",
      },
    ],
  },
  {
    name: "unbounded-answers",
    bug: "the host sends large answers for which the client has reserved no capacity",
    withinSeeds: 300,
    edits: [
      {
        file: "src/root/read-answers.ts",
        find: 'if (bytes > (answerBytesMax ?? Infinity)) return { status: "large", bytes };',
        replace: "if (partBytes === undefined) return outcome;",
      },
    ],
  },
  {
    name: "reminders-by-count",
    bug: "quiet watches are not reminded when large values push their revision out of the history",
    withinSeeds: 100,
    edits: [
      {
        file: "machines/store/watches.ts",
        find: "bytes / this.#pastBytesMax",
        replace: "0",
      },
    ],
  },
  {
    name: "page-exceeds-message",
    bug: "an answer that exceeds a message is not fetched in parts",
    withinSeeds: 100,
    edits: [
      {
        file: "src/coordination/client/reads.ts",
        find: "!TOO_LARGE.has(codeOf(error)) ||",
        replace: "true ||",
      },
    ],
  },
  {
    name: "trees-share-subjects",
    bug: "the subjects and ids of two trees with similar names collide",
    withinSeeds: 20,
    edits: [
      {
        file: "src/tree/protocol/subjects.ts",
        find: "return `${names.namespace}.${names.tree}.up.${path}`;",
        replace: 'return `${names.namespace}.${names.tree.split("-")[0]}.up.${path}`;',
      },
      {
        file: "src/tree/protocol/subjects.ts",
        find: "return `${names.namespace}.${names.tree}.up.${path}.*`;",
        replace: 'return `${names.namespace}.${names.tree.split("-")[0]}.up.${path}.*`;',
      },
      {
        file: "src/tree/protocol/subjects.ts",
        find: "return `${names.namespace}.${names.tree}.down.${path}`;",
        replace: 'return `${names.namespace}.${names.tree.split("-")[0]}.down.${path}`;',
      },
      {
        file: "src/tree/node/options/resolve-options.ts",
        find: "options.treeId ?? transport.tree,",
        replace: 'options.treeId ?? transport.tree.replace(/-.*/, ""),',
      },
    ],
  },
  {
    name: "handover-during-body",
    bug: "aborting elect's signal hands over while the loop body still runs",
    withinSeeds: 100,
    edits: [
      {
        file: "src/coordination/elections/candidacy.ts",
        find: ".catch(() => {}), drainTimeoutMs);",
        replace: ".catch(() => {}), 0);",
      },
    ],
  },
];
