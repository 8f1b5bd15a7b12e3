/** Known bugs of workflows, which the simulation has to notice. */
import type { Mutation } from "../../simulation/mutations/mutation.js";

const ATTEMPTS = "machines/workflows/attempts.ts";
const WRITER = "src/workflows/orchestration/run-writer.ts";

const BUGS: readonly (readonly [name: string, bug: string, file: string, find: string, replace: string])[] = [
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
    "found.writer !== writer ||",
    "true ||",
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
];

export const WORKFLOW_MUTATIONS: readonly Mutation[] = BUGS.map(([name, bug, file, find, replace]) => ({
  name: `workflow-${name}`,
  bug,
  edits: [{ file, find, replace }],
  withinSeeds: 300,
}));
