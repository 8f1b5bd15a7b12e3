/**
 * An undo is uncertain if its step may have had its effect without completing, such as a payment that timed out. Only
 * completed steps are undone, so a person must check that effect.
 */
import type { RunStatus } from "./lifecycles.js";
import type { Step } from "./step.js";
import type { Steps } from "./steps.js";
import { hasUnknownOutcome } from "./unknown-outcome.js";

/** The entry of `waitsFor` by which a run with such steps is found. */
export const UNCERTAIN_UNDO = "outcome";

export const UNCERTAIN_UNDO_TEXT = "may have had its effect without completing, so its undo has not run";

/** Only a run that has failed or was cancelled has any. */
export function uncertainUndosOf({
  status,
  steps,
}: {
  readonly status: RunStatus;
  readonly steps: Steps;
}): readonly Step[] {
  if (status !== "failed" && status !== "cancelled") return [];
  return [...steps.byId.values()].filter(isUncertain);
}

function isUncertain(step: Step): boolean {
  // A child workflow that has not completed undoes its own steps, and lists its own doubts.
  if (step.vertex.kind === "workflow") return false;
  const { undo = false } = step.definition;
  return undo !== false && hasUnknownOutcome(step);
}
