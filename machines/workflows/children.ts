/**
 * What a `workflow` step asks of its child run. An attempt starts a new child, resumes the child that failed before a
 * re-run, or has a completed child undo its steps.
 *
 * The orchestrator takes `childOrderOf` from the parent's step, applies `directChild` to the run that `step.child`
 * names, and then waits for that run to end. For an awaited recall it applies `cancelChild`, waits likewise, and reports
 * the end to the parent with `settleRecalls`.
 */
import type { AttemptOutcome } from "./attempts.js";
import { cancel, type CancelOptions } from "./control.js";
import { hasEnded } from "./lifecycles.js";
import type { Recall, RunSummary, StepRecord } from "./records.js";
import { rerun } from "./rewind.js";
import type { Run, StepFields } from "./run.js";
import type { Step } from "./step.js";
import { childUndoError } from "./undo-steps.js";
import { retryUndo } from "./undo.js";
import { keepsKeysInChild } from "./unknown-outcome.js";

export interface ChildOrder {
  /** `start` and `resume` create the child if it does not exist; `undo` must not. */
  readonly action: "start" | "resume" | "undo";
  /** The token of the parent's attempt. */
  readonly token: number;
  /** With `resume`: steps with an unknown outcome get new idempotency keys. */
  readonly renewsKeys?: true | undefined;
  /** Every step whose effect may stand keeps its key, in a resumed child or from a former one. */
  readonly keepKeys?: boolean;
}

/** What a parent needs to know of a child that has ended. */
export type ChildEnd = Pick<RunSummary, "id" | "undo" | "isUndoable" | "hasUnknownOutcome">;

export function childOrderOf(step: Step): ChildOrder {
  const { childToken, renewsKeys, token = 0 } = step.record;
  if (step.undone !== null) return { action: "undo", token };
  return { action: childToken === undefined ? "start" : "resume", token, renewsKeys, keepKeys: keepsKeysInChild(step) };
}

/** Carries out an order once, however often it is applied. Returns whether it changed the child. */
export function directChild(child: Run, { action, token, renewsKeys, keepKeys }: ChildOrder, by: string): boolean {
  if (action === "start" || token <= (child.plan.parentToken ?? 0)) return false;
  child.plan = { ...child.plan, parentToken: token };
  if (action === "undo") {
    const attribution = { by, reason: "its parent run is being undone" };
    if (child.steps.undoStatus === "failed") retryUndo(child, attribution);
    else cancelChild(child, attribution);
  } else if (child.status === "failed")
    rerun(child, { plan: child.plan, from: null, downstream: true, renewsKeys, keepKeys });
  child.note({ type: action === "undo" ? "undo.ordered" : "run.rerun", by });
  return true;
}

/**
 * Cancels a child whose parent no longer wants its result. A child that has completed undoes its steps, unless the mode
 * is `graceful`: then the parent's step completes, and is undone in its turn.
 */
export function cancelChild(child: Run, options: CancelOptions): boolean {
  if (child.status === "completed" && child.steps.isUndoable && options.mode !== "graceful") child.turn("run.undoing");
  return !hasEnded(child) && cancel(child, options) === null;
}

/** Adds to the outcome of a `start` or `resume` order whether the child has steps to undo, a failed or uncertain undo, or an unknown outcome. */
export function withChildUndo(
  end: AttemptOutcome,
  { id, undo, isUndoable, hasUnknownOutcome }: ChildEnd,
): AttemptOutcome {
  const outcome = hasUnknownOutcome === true ? { ...end, hasUnknownOutcome } : end;
  if (undo === "failed") return { ...outcome, failedChildId: id };
  if (undo === "uncertain") return { ...outcome, hasUncertainChild: true };
  return outcome.status === "completed" && isUndoable === true ? { ...outcome, isUndoable } : outcome;
}

/** The outcome of an `undo` order, from the summary of the child once it has ended. */
export function undoOutcome({ id, undo }: ChildEnd): AttemptOutcome {
  if (undo === "uncertain") return { status: "completed", hasUncertainChild: true };
  if (undo !== "failed") return { status: "completed" };
  return { status: "failed", error: childUndoError({ id }) };
}

export function recallKey({ step, token }: Recall): string {
  return `${token} ${step}`;
}

/**
 * Closes recalls, given by `recallKey` with the end of their child, or null if no end was awaited. A step whose child
 * has failed to undo its steps keeps that child in its record, and an uncertain undo is noted there too.
 * Returns false if none of the recalls is open.
 */
export function settleRecalls(run: Run, ends: ReadonlyMap<string, ChildEnd | null>): boolean {
  const settled = run.recalls.filter((recall) => ends.has(recallKey(recall)));
  const rewritten: StepRecord[] = [];
  for (const recall of settled) {
    const child = ends.get(recallKey(recall));
    if (child?.undo !== "failed" && child?.undo !== "uncertain") continue;
    const fields: StepFields =
      child.undo === "failed" ? { failedChild: { id: child.id, token: recall.token } } : { hasUncertainChild: true };
    const step = run.steps.byId.get(recall.step);
    const record = step?.record ?? run.steps.strays.get(recall.step);
    run.requireFormat();
    if (step !== undefined && !hasEnded(step.record)) run.amend(step, fields);
    else if (record !== undefined) rewritten.push({ ...record, ...fields });
  }
  if (rewritten.length > 0) run.rewrite(run.plan, rewritten);
  if (settled.length > 0) run.closeRecalls((recall) => ends.has(recallKey(recall)));
  return settled.length > 0;
}
