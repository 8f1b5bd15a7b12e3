/**
 * Finds the runs that will fail or were cancelled, and whose undo cannot begin because a step is still open.
 *
 * It reads the steps instead of a mark in the summary, which the runs that earlier releases stored do not have.
 */
import { hasEnded } from "../../../../machines/workflows/lifecycles.js";
import type { RunSummary } from "../../../../machines/workflows/records.js";
import { mayUndo } from "../../../../machines/workflows/undo-steps.js";
import type { WorkflowState } from "../../../../machines/workflows/views.js";
import type { RunQuery } from "../../../workflows/state/state-manager.js";
import { declaredId } from "../runs/step-id.js";

export interface RunReader {
  list(query: RunQuery): Promise<readonly RunSummary[]>;
  /** Resolves to null for a run that has been deleted, or that only a later release can read. */
  find(id: string): Promise<WorkflowState | null>;
}

/** A run, and the step on which an operator has to act. */
export interface RunAtStep extends RunSummary {
  readonly step: string;
}

/** An undo may wait this long for other steps without being a problem. */
const GRACE_MS = 60_000;
const LOADED_MAX = 1_000;

export async function findHeldUpUndos(
  runs: RunReader,
  open: readonly RunSummary[],
  nowMs: number,
): Promise<readonly RunAtStep[]> {
  // A run of the first format has no undo of its own, but may hold up that of its parent.
  const candidates = open.filter(({ undo, format, parent }) => undo === undefined && (format ?? parent) !== null);
  const ids = candidates.filter(({ status }) => status === "running").map(({ id }) => id);
  const failing = ids.length === 0 ? [] : await runs.list({ ids, step: { status: "failed" }, limit: ids.length });
  const cancelling = candidates.filter(({ status }) => status === "cancelling");
  const found: RunAtStep[] = [];
  for (const summary of [...failing, ...cancelling].slice(-LOADED_MAX)) {
    const run = await runs.find(summary.id);
    if (run !== null && isHeldUp(run, nowMs) && (await hasStepToUndo(runs, run)))
      found.push({ ...summary, step: openStepOf(run) });
  }
  return found;
}

/** The last one, so that it is an element and not the mapped step. */
function openStepOf({ steps }: WorkflowState): string {
  return Object.values(steps).findLast((step) => !hasEnded(step) && step.status !== "pending")?.id ?? "";
}

function isHeldUp({ status, undo, failed, steps, dueMs, updatedMs }: WorkflowState, nowMs: number): boolean {
  if (undo !== undefined) return false;
  if (status === "cancelling") return nowMs - updatedMs > GRACE_MS;
  const nextMs = Math.max(nowMs, dueMs ?? Infinity);
  return status === "running" && failed.some((id) => nextMs - (steps[id]?.endedMs ?? nowMs) > GRACE_MS);
}

/** Whether the run, or a run above it, has completed a step that can be undone. */
async function hasStepToUndo(runs: RunReader, { definition, steps, parent }: WorkflowState): Promise<boolean> {
  const undoable = new Set(
    definition.steps.filter((step) => step.undo !== false && mayUndo([step])).map(({ id }) => id),
  );
  if (Object.values(steps).some(({ id, status }) => status === "completed" && undoable.has(declaredId(id))))
    return true;
  const above = parent === null ? null : await runs.find(parent);
  return above !== null && (await hasStepToUndo(runs, above));
}
