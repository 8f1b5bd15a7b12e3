/**
 * Compensation: undoing the completed steps of a run that fails or is cancelled.
 *
 * Undo steps are ordinary steps, which `advance` adds by `beginUndo` once every other step has ended.
 *
 * WU1. Only a completed step gets an undo step, and only one.
 * WU2. Undo steps run one at a time, in reverse order of completion. One that fails stops the rest.
 * WU3. An undo step keeps its idempotency key through retries, takeovers and `retryUndo`.
 */
import { hasEnded } from "./lifecycles.js";
import type { Attribution, StepRecord } from "./records.js";
import type { Run } from "./run.js";
import type { Step } from "./step.js";
import { UNDO_SUFFIX } from "./undo-steps.js";

const orderOf = ({ record }: Step): number => record.completionOrder ?? 0;

/** Returns the steps that compensation would undo, the latest first. */
function undoableSteps(run: Run): readonly Step[] {
  return [...run.steps.byId.values()].filter(isUndoable).toSorted((one, other) => orderOf(other) - orderOf(one)); // WU2
}

function isUndoable({ record }: Step): boolean {
  return record.status === "completed" && record.completionOrder !== undefined; // WU1
}

/** Adds the undo steps. Returns false if the run has them already, or has nothing to undo. */
export function beginUndo(run: Run): boolean {
  if (run.steps.undos.length > 0) return false; // WU1
  const records = undoableSteps(run).map(({ id, record }, undoOrder): StepRecord => {
    return { id: id + UNDO_SUFFIX, status: "pending", undoes: id, undoOrder, firstToken: record.undoToken }; // WU3
  });
  if (records.length === 0) return false;
  run.rewrite(run.plan, records);
  run.note({ type: "undo.started" });
  return true;
}

/** Starts the failed undo step again, and those that it stopped. Returns why that is rejected, or null. */
export function retryUndo(run: Run, { by, reason }: Attribution): string | null {
  const status = run.steps.undoStatus;
  if (status !== "failed") return status === undefined ? "it has undone no step" : `its undo is ${status}, not failed`;
  reopenUndo(run);
  run.note({ type: "undo.retried", by, reason });
  return null;
}

export function reopenUndo(run: Run): void {
  const stopped = run.steps.undos.filter(({ record }) => hasEnded(record) && record.status.endsWith("failed"));
  const records = stopped.map(
    ({ record: { id, undoes, undoOrder, firstToken } }): StepRecord => ({
      id,
      status: "pending",
      undoes,
      undoOrder,
      firstToken,
    }), // WU3
  );
  run.rewrite(run.plan, records);
  run.turn(run.status === "cancelled" ? "run.undoing" : "run.reopened");
}

/** Returns the records of the steps whose undo was skipped, with the key of that undo, for a re-run that keeps them. */
export function withUndoTokens({ steps }: Run): readonly StepRecord[] {
  return steps.undos.flatMap(({ undone, record: { status, firstToken } }) =>
    undone !== null && status === "skipped" ? [{ ...undone.record, undoToken: firstToken }] : [],
  );
}

/** Returns why the declared steps of a run cannot be changed while its undo is unfinished, or null. */
export function unfinishedUndo({ steps }: Run): string | null {
  if (steps.undoStatus === "running") return "its completed steps are being undone; wait until the run has ended";
  const failed = steps.undos.find(({ record }) => record.status === "failed");
  return failed === undefined
    ? null
    : `step ${failed.id} has failed; call retryUndo(), or settle that step with updateStep()`;
}
