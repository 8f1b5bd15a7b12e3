/**
 * Compensation: undoing the completed steps of a run that fails or is cancelled.
 *
 * Undo steps are ordinary steps, which `advance` adds by `beginUndo` once every other step has ended.
 *
 * WU1. Only a completed step is undone, and only once.
 * WU2. Undo steps run one at a time, in reverse order of completion. One that fails stops the rest.
 * WU3. An undo step keeps its idempotency key through retries, takeovers and `retryUndo`.
 * WU4. The failed undo of a child workflow is a failed undo of its parent. It gets an undo step before all others, which
 *      starts out as failed, so that only an operator continues it.
 */
import { ADVICE } from "../state/remedies.js";
import { CHILD_UNDO_FORMAT } from "./format.js";
import { hasEnded } from "./lifecycles.js";
import type { Attribution, FailedChild, StepRecord } from "./records.js";
import type { Run } from "./run.js";
import type { Step } from "./step.js";
import { childUndoError, childUndoIdOf, UNDO_SUFFIX } from "./undo-steps.js";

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
  const parents = [...run.steps.withFailedChild.values()].toSorted((one, other) => (one.id < other.id ? -1 : 1));
  const own = undoableSteps(run).map(({ id, record }): StepRecord => {
    return { id: id + UNDO_SUFFIX, status: "pending", undoes: id, firstToken: record.undoToken }; // WU3
  });
  const records = [...parents.map((record, place) => childUndoRecord(run, record, place === 0)), ...own]; // WU4
  if (records.length === 0) return false;
  if (!parents.every(({ id }) => fitsFormat2(run.steps.byId.get(id)))) run.requireFormat(CHILD_UNDO_FORMAT);
  run.rewrite(
    run.plan,
    records.map((record, undoOrder) => Object.assign(record, { undoOrder })),
  );
  run.note({ type: "undo.started" });
  return true;
}

function childUndoRecord({ nowMs }: Run, record: StepRecord, isFirst: boolean): StepRecord {
  const pending = { id: childUndoIdOf(record), status: "pending", undoes: record.id } as const;
  if (!isFirst) return pending;
  return { ...pending, status: "failed", error: childUndoError(record.failedChild as FailedChild), endedMs: nowMs };
}

/** Whether a reader of format 2, which knows no `failedChild`, would direct the undo step at the same child. */
function fitsFormat2(step: Step | undefined): boolean {
  if (step === undefined) return false;
  const { definition, record, child } = step;
  return (definition.undo ?? record.completionOrder) === undefined && child.token === record.failedChild?.token;
}

/** Starts the failed undo step again, and those that it stopped. Returns why that is rejected, or null. */
export function retryUndo(run: Run, { by, reason }: Attribution): string | null {
  const status = run.steps.undoStatus;
  if (status === "completed") return "none of its undo steps has failed";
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
  return steps.undos.flatMap(({ undone, undoneChild, record: { status, firstToken } }) =>
    undone !== null && undoneChild === null && status === "skipped"
      ? [{ ...undone.record, undoToken: firstToken }]
      : [],
  );
}

/** Returns why the declared steps of a run cannot be changed while its undo is unfinished, or null. */
export function unfinishedUndo({ steps }: Run): string | null {
  if (steps.undoStatus === "running") return "its completed steps are being undone; wait until the run has ended";
  const failed = steps.undos.find(({ record }) => record.status === "failed");
  return failed === undefined
    ? null
    : `step ${failed.id} has failed; ${ADVICE.retryUndo}, or settle that step ${ADVICE.updateStep}`;
}

/** Returns the children whose undo has failed, and that no undo step of the run takes care of. */
export function unsettledChildren({ steps }: Run): readonly FailedChild[] {
  const covered = new Set(steps.undos.map(({ undoneChild }) => undoneChild?.id));
  return [...steps.withFailedChild.values()]
    .flatMap(({ failedChild }) => failedChild ?? [])
    .filter(({ id }) => !covered.has(id));
}

/** Returns why no step may run again while the undo of a child has failed, or null. `settled` are children that have recovered. */
export function unfinishedChildUndo(run: Run, settled: readonly string[] = []): string | null {
  const recovered = new Set(settled);
  const child = unsettledChildren(run).find(({ id }) => !recovered.has(id));
  return child === undefined ? null : `${childUndoError(child).message}; ${ADVICE.retryChildUndo}`;
}
