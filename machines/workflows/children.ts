/**
 * What a `workflow` step asks of its child run. An attempt starts a new child, resumes the child that failed before a
 * re-run, or has a completed child undo its steps.
 *
 * The orchestrator takes `childOrderOf` from the parent's step, applies `directChild` to the run that `step.child`
 * names, and then waits for that run to end.
 */
import type { AttemptOutcome } from "./attempts.js";
import { cancel, type CancelOptions } from "./control.js";
import { hasEnded } from "./lifecycles.js";
import type { RunSummary } from "./records.js";
import { stepError } from "./retry.js";
import { rerun } from "./rewind.js";
import type { Run } from "./run.js";
import type { Step } from "./step.js";
import { retryUndo } from "./undo.js";

export interface ChildOrder {
  /** `start` and `resume` create the child if it does not exist; `undo` must not. */
  readonly action: "start" | "resume" | "undo";
  /** The token of the parent's attempt. */
  readonly token: number;
}

export function childOrderOf({ undone, record: { childToken, token = 0 } }: Step): ChildOrder {
  if (undone !== null) return { action: "undo", token };
  return { action: childToken === undefined ? "start" : "resume", token };
}

/** Carries out an order once, however often it is applied. Returns whether it changed the child. */
export function directChild(child: Run, { action, token }: ChildOrder, by: string): boolean {
  if (action === "start" || token <= (child.plan.parentToken ?? 0)) return false;
  child.plan = { ...child.plan, parentToken: token };
  if (action === "undo") {
    const attribution = { by, reason: "its parent run is being undone" };
    if (child.steps.undoStatus === "failed") retryUndo(child, attribution);
    else cancelChild(child, attribution);
  } else if (child.status === "failed") rerun(child, { plan: child.plan, from: null, downstream: true });
  child.note({ type: action === "undo" ? "undo.ordered" : "run.rerun", by });
  return true;
}

/** Cancels a child whose parent no longer wants its result. A child that has completed undoes its steps. */
export function cancelChild(child: Run, options: CancelOptions): boolean {
  if (child.status === "completed" && child.steps.completions > 0) child.turn("run.undoing");
  return !hasEnded(child) && cancel(child, options) === null;
}

/** Adds to the outcome of a `start` or `resume` order whether the completed child has steps to undo. */
export function withChildUndo(outcome: AttemptOutcome, { isUndoable }: Pick<RunSummary, "isUndoable">): AttemptOutcome {
  return outcome.status === "completed" && isUndoable === true ? { ...outcome, isUndoable } : outcome;
}

/** The outcome of an `undo` order, from the summary of the child once it has ended. */
export function undoOutcome({ id, undo }: Pick<RunSummary, "id" | "undo">): AttemptOutcome {
  if (undo !== "failed") return { status: "completed" };
  return { status: "failed", error: stepError("CHILD_UNDO_FAILED", `an undo step of the child run ${id} has failed`) };
}
