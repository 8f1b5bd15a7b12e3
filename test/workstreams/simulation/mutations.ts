/** Known bugs of the workstreams. */
import type { Mutation } from "../../simulation/mutations/mutation.js";

const machine = (name: string): string => `machines/workstreams/${name}.ts`;
const client = (name: string): string => `src/workstreams/${name}.ts`;

const BUGS = [
  {
    name: "early-dependent",
    bug: "a stream starts before its dependencies have results",
    file: machine("convergence"),
    find: "!dependencies.every(hasResult)",
    replace: "lost !== undefined",
  },
  {
    name: "leaky-barrier",
    bug: "a barrier opens for the first stream",
    file: machine("convergence"),
    find: "isSealed && streams.every(hasResult)",
    replace: "isSealed",
  },
  {
    name: "parallel-fallback",
    bug: "streams run side by side after the fallback",
    file: machine("convergence"),
    find: "(isSequential && isBusy)",
    replace: "false",
  },
  {
    name: "endless-checkpoint",
    bug: "nobody tells a paused stream to go on",
    file: machine("convergence"),
    find: 'desk.inform(attempt, { type: "checkpoint.passed" });',
    replace: "",
  },
  {
    name: "kill-costs-retry",
    bug: "the loss of a worker counts as a failure",
    file: machine("attempts"),
    find: 'end.kind === "stopped" && attempt.verdict === null',
    replace: "false",
  },
  {
    name: "silent-kill-costs-retry",
    bug: "the loss of a worker counts as a failure if the guardian notices it before the lease ends",
    file: machine("attempts"),
    find: 'attempt.verdict === "retry" ? null : attempt.verdict',
    replace: "attempt.verdict",
  },
  {
    name: "partial-lost",
    bug: "a retry starts without what was saved",
    file: machine("guardian"),
    find: "desk.changeStream(name, { failures });",
    replace: 'desk.changeStream(name, { failures }); desk.delete("partial " + name.group, name.id);',
  },
  {
    name: "durable-mail-lost",
    bug: "durable messages end with the attempt that read them",
    file: machine("attempts"),
    find: "({ isDurable }) => !isDurable",
    replace: "() => true",
  },
  {
    name: "generous-offer",
    bug: "a counter-offer grants all that was asked for",
    file: machine("resources"),
    find: "Math.min(share.wanted, holdings.free(token, share))",
    replace: "share.wanted",
  },
  {
    name: "double-grant",
    bug: "what comes free is granted to all who wait",
    file: machine("resources"),
    find: "holdings.add(held);",
    replace: "",
  },
  {
    name: "unseen-deadlock",
    bug: "nobody looks for deadlocks",
    file: machine("workstreams"),
    find: "watchDeadlocks(desk);",
    replace: "",
  },
  {
    name: "orphaned-chores",
    bug: "chores stay with a worker that has died",
    file: machine("workstreams"),
    find: "attend(desk, lease, []);",
    replace: "",
  },
  {
    name: "answer-ignored",
    bug: "the guardian ends a stream that has answered",
    file: machine("guardian"),
    find: "desk.wake(`grace ${attempt.token}`, null);",
    replace: "",
  },
  {
    name: "hasty-stop",
    bug: "an aborted attempt gives everything back while its handler still runs",
    file: client("attempt"),
    find: "resolve(false), settings.graceMs)",
    replace: "resolve(false), 0)",
  },
  {
    name: "unwatched-dependency",
    bug: "a hung stream that only its dependents wait for wakes nobody",
    file: machine("expectations"),
    find: "ofAll || needed.has(id)",
    replace: "ofAll",
  },
  {
    name: "stale-state",
    bug: "an attempt that has lost its lease writes shared state under a new one",
    file: client("shared-state"),
    find: "if (attempt === undefined) return",
    replace: "if (attempt?.signal.aborted !== true) return",
  },
  {
    name: "deaf-after-lease",
    bug: "a worker that has lost its lease takes no chores again",
    file: client("chores"),
    find: '"lost" ? this.#tellTypes()',
    replace: '"lost" ? Promise.resolve()',
  },
];

export const WORKSTREAM_MUTATIONS: readonly Mutation[] = BUGS.map(({ name, bug, ...edit }) => ({
  name,
  bug,
  withinSeeds: 500,
  edits: [edit],
}));
