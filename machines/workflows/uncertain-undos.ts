/**
 * An undo is uncertain if its step may have had its effect without completing, such as a payment that timed out. Only
 * completed steps are undone, so a person must check that effect.
 */
import type { RunStatus } from "./lifecycles.js";
import type { RunSummary, UndoStatus } from "./records.js";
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

/** A failed undo comes first, because it holds up the remaining undo steps. */
export function undoStatusOf(ofUndoSteps: UndoStatus | undefined, waitsFor: readonly string[]): UndoStatus | undefined {
  return ofUndoSteps !== "failed" && waitsFor.includes(UNCERTAIN_UNDO) ? "uncertain" : ofUndoSteps;
}

/** Corrects the summaries of releases up to 0.12.0, which have an uncertain undo only in `waitsFor`. */
export function withUndoStatus(summary: RunSummary): RunSummary {
  const undo = undoStatusOf(summary.undo, summary.waitsFor);
  return undo === summary.undo || undo === undefined ? summary : { ...summary, undo };
}

function isUncertain(step: Step): boolean {
  // A child workflow undoes its own steps, so only the child knows.
  if (step.vertex.kind === "workflow") return step.record.hasUncertainChild === true;
  const { undo = false } = step.definition;
  return undo !== false && hasUnknownOutcome(step);
}
