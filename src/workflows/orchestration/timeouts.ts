/**
 * Keeps the timeouts in a run's records from counting the wrong time.
 *
 * ZT1. `timeoutMs` counts from the executor's start. Nodes and workers measure it themselves; a local attempt starts only
 *      after its change is written.
 * WT2. An attempt that ended in time counts, however late an orchestrator learns of it.
 */
import type { Run } from "../../../machines/workflows/run.js";
import type { Step } from "../../../machines/workflows/step.js";
import type { Attempt } from "../execution/attempt.js";

/** Removes the deadline that the machine has given to an attempt that may first wait in a queue (ZT1). */
export function leaveTimeoutToExecutor(run: Run, step: Step): void {
  const isQueued = step.vertex.kind === "task" || step.vertex.kind === "node";
  if (isQueued && step.record.dueMs !== undefined) run.amend(step, { dueMs: undefined });
}

/**
 * Corrects the deadlines that are due, and returns whether the alarms may ring. They may not while the outcome of an
 * overdue attempt is on its way, or while it is unknown whether an overdue task or child has ended in time (WT2).
 *
 * `attempts` is null for a run that is just being taken.
 */
export function prepareAlarms(run: Run, attempts: ReadonlyMap<string, Attempt> | null): boolean {
  const { steps, nowMs } = run;
  if (steps.running === 0 || (steps.nextAlarmed?.alarmMs ?? Infinity) > nowMs) return true;
  let mayRing = true;
  for (const id of (attempts ?? steps.byId).keys()) {
    const step = steps.byId.get(id);
    if (step?.isAtWork !== true || step.alarmMs > nowMs) continue;
    const attempt = attempts?.get(id);
    if (step.isDetached) mayRing &&= attempt?.isLate === true;
    else if (attempt?.isOver === true) mayRing = false;
    else if (attempt !== undefined && step.vertex.kind === "local") extend(run, step, attempt);
  }
  return mayRing;
}

function extend(run: Run, step: Step, { startedMs }: Attempt): void {
  const dueMs = startedMs + (step.definition.timeoutMs ?? Infinity);
  if (dueMs > run.nowMs && dueMs < Infinity && step.deadlineMs > run.nowMs) run.amend(step, { dueMs }); // ZT1
}
