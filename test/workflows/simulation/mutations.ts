/** Known bugs of workflows, which the simulation has to notice. */
import type { Mutation } from "../../simulation/mutations/mutation.js";

const ATTEMPTS = "machines/workflows/attempts.ts";
const CHILDREN = "machines/workflows/children.ts";
const KEYS = "machines/workflows/key-decision.ts";
const WRITER = "src/workflows/orchestration/run-writer.ts";
const ORCHESTRATION = "src/workflows/orchestration";
const DRIVER = `${ORCHESTRATION}/run-driver.ts`;
const TIMEOUTS = `${ORCHESTRATION}/timeouts.ts`;

const BUGS: readonly (readonly [name: string, bug: string, file: string, find: string, replace: string])[] = [
  ["new-key", "a re-run forgets the key of an unknown outcome", KEYS, "effect.hasReaction || ", "true || "],
  ["stale-key", "a re-run keeps the key of a payment that was reversed", KEYS, "effect.hasReaction || ", ""],
  [
    "useless-wait",
    "an undo waits for a useless wait",
    "machines/workflows/useless-waits.ts",
    "!open.every(isUseless)",
    "open.length > 0",
  ],
  ["any-token", "the result of a former attempt counts", ATTEMPTS, " && step.record.token === token", ""],
  [
    "loss-is-failure",
    "a lost process costs an attempt",
    ATTEMPTS,
    '"step.returned", { interruptions }',
    '"step.returned", { failures: (step.record.failures ?? 0) + 1 }',
  ],
  [
    "retry-after-cancel",
    "a step that was cancelled gracefully is tried again",
    ATTEMPTS,
    "step.record.isCancelling === true",
    "false",
  ],
  [
    "one-too-many",
    "more steps run than maxParallel",
    "machines/workflows/run.ts",
    "running < this.plan",
    "running <= this.plan",
  ],
  [
    "resurrection",
    "a re-run brings back cancelled steps",
    "machines/workflows/rewind.ts",
    "!isCancelled(step) && hasBegun",
    "hasBegun",
  ],
  [
    "no-version-check",
    "the last writer wins",
    "src/workflows/state/store-layout.ts",
    "{ key, revision: before?.revision ?? 0 }",
    "{ key }",
  ],
  [
    "unanswered-is-lost",
    "a commit without an answer is decided again",
    WRITER,
    "fingerprint(found) !== fingerprint(commit.change)",
    "true",
  ],
  [
    "void-writes",
    "the writes of what is refused, or counts no more, are made",
    WRITER,
    "results[place] === true && ",
    "",
  ],
  [
    "deaf-owner",
    "an owner does not hear what others wrote",
    "src/workflows/orchestration/lookout.ts",
    "driver === undefined ? !isKnown : driver.version < run.version",
    "false",
  ],
  ["commit-counts", "a timeout counts the commit before its step", TIMEOUTS, "dueMs > run.nowMs && ", "false && "],
  ["queue-counts", "a timeout counts the wait for a worker", TIMEOUTS, "isQueued && step", "false && step"],
  ["late-look", "a child that ended in time is timed out", TIMEOUTS, "attempt?.isLate === true", "true"],
  ["short-drain", "an orderly stop repeats steps", `${ORCHESTRATION}/options.ts`, "?? shutdownMsOf(node)", "?? 0"],
  [
    "no-rollback",
    "a name means its highest version",
    "src/workflows/definition/catalog.ts",
    "await state.deployed(name)",
    '(await state.definitions(name, "latest"))[0]',
  ],
  [
    "any-owner",
    "a run stays where its executor is missing",
    DRIVER,
    "this.#port.isElsewhere(step.vertex.type)",
    "false",
  ],
  ["no-isolation", "a crashing step kills its neighbours", DRIVER, "this.#port.isolation.admit(this, step)", "true"],
  ["no-slot", "a retry starts beyond runsMax", DRIVER, "this.#lead(run, hasSlot)", "this.#lead(run, true)"],
  [
    "by-id",
    "queued runs start in the order of their ids",
    "src/workflows/state/store-layout.ts",
    "Math.min(updatedMs,",
    "Math.min(0,",
  ],
  [
    "no-withdrawal",
    "queued steps start after a pause",
    "src/workflows/execution/attempt.ts",
    "isCancelling || isPaused;",
    "isCancelling;",
  ],
  [
    "logged-again",
    "a failure is logged with each later change",
    `${ORCHESTRATION}/failure-log.ts`,
    " || logged.has(error)",
    "",
  ],
  ["never-parked", "a waiting run keeps its owner", DRIVER, "else if (this.#mayPark(run))", "else if (false)"],
  [
    "lost-wake-up",
    "the end of a child does not wake its parent",
    `${ORCHESTRATION}/parking.ts`,
    "await port.write(id, { apply: unpark });",
    "",
  ],
  ["slow-retention", "retention falls behind", `${ORCHESTRATION}/retention.ts`, "this.#ends += 1;", ""],
  [
    "child-undo-unseen",
    "a parent ignores the failed undo of a child that failed",
    CHILDREN,
    'if (undo === "failed") return',
    "if (false) return",
  ],
  [
    "recall-undo-unseen",
    "a parent ignores the failed undo of a child that it aborted",
    CHILDREN,
    'child?.undo !== "failed"',
    "true",
  ],
  [
    "undo-overtakes",
    "a parent undoes its steps while a child still does",
    "machines/workflows/advance.ts",
    " || run.awaited.size > 0",
    "",
  ],
  [
    "retry-overtakes",
    "a step is retried while its child is being undone",
    "machines/workflows/steps.ts",
    " && !this.#held.has(step.id)",
    "",
  ],
  [
    "retry-after-failed-undo",
    "a step is retried although its child's undo has failed",
    "machines/workflows/advance.ts",
    "failedChild !== undefined && ",
    "false && ",
  ],
  [
    "rerun-after-failed-undo",
    "a run is re-run although a child's undo has failed",
    "machines/workflows/rewind.ts",
    "unfinishedChildUndo(run, settledChildren)",
    "null",
  ],
  [
    "late-child-new-keys",
    "a re-run after a child's timeout charges again",
    `${ORCHESTRATION}/creation.ts`,
    "former !== null",
    "false",
  ],
  [
    "late-child-undone-key",
    "a new child inherits the key of a refunded charge",
    "machines/workflows/inherited-keys.ts",
    "undone.has(step) || ",
    "",
  ],
  [
    "recall-unawaited",
    "an orchestrator does not wait for the child that it aborted",
    `${ORCHESTRATION}/orchestrator.ts`,
    "isAwaited === true",
    "false",
  ],
];

export const WORKFLOW_MUTATIONS: readonly Mutation[] = BUGS.map(([name, bug, file, find, replace]) => ({
  name: `workflow-${name}`,
  bug,
  edits: [{ file, find, replace }],
  withinSeeds: 300,
}));
