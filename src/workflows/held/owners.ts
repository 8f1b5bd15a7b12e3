/** Keeps a run from starting again where its owner would not know of it. */
import { ADVICE } from "../../../machines/state/remedies.js";
import { isGivenUp } from "../../../machines/workflows/given-up.js";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import type { RunSummary } from "../../../machines/workflows/records.js";
import type { Run } from "../../../machines/workflows/run.js";
import { codeOf, propertyOf } from "../../base/mishaps.js";

const USE_FORCE = `${ADVICE.force} to run it anyway`;

interface RestartRejection {
  /** Becomes the error's `reason`. */
  readonly reason: "GIVEN_UP" | "PART_OF_RUN";
  readonly message: string;
}

/** Whether a change of a run was rejected because its actor or its top run has given it up. */
export function isGivenUpError(error: unknown): boolean {
  return codeOf(error) === "WORKFLOW_REFUSED" && propertyOf(error, "reason") === "GIVEN_UP";
}

/** Returns why the steps of a run must not start again, or null. `top` is the result of `topRunOf`. */
export function whyNotRestarted(run: Run, top: RunSummary | undefined): RestartRejection | null {
  return whyGivenUp(run, top) ?? whyOnlyWithParent(run, top);
}

/** WGU3 */
function whyOnlyWithParent(run: Run, top: RunSummary | undefined): RestartRejection | null {
  if (run.summary.parent === null || top === undefined || !hasEnded(run)) return null;
  if (top.status === "cancelled")
    return { reason: "GIVEN_UP", message: `run ${top.id}, of which it is a part, was cancelled${USE_FORCE}` };
  if (top.actor === undefined && hasEnded(top)) return null;
  return {
    reason: "PART_OF_RUN",
    message: `it is a part of run ${top.id}; re-run that run, which resumes its failed children${ADVICE.orForce} to run it alone`,
  };
}

/** WGU1 */
function whyGivenUp({ summary, hold }: Run, top: RunSummary | undefined): RestartRejection | null {
  const isChild = summary.parent !== null;
  const owned = isChild ? top : { ...summary, hold };
  if (owned === undefined || !isGivenUp(owned)) return null;
  const what = isChild ? `run ${owned.id}, of which it is a part` : "it";
  return {
    reason: "GIVEN_UP",
    message: `the actor ${owned.actor?.kind} ${owned.actor?.id} no longer waits for ${what}${USE_FORCE}`,
  };
}
