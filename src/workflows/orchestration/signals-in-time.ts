/**
 * Keeps a timeout from overtaking a signal that waits in the queue of `queued-signals.ts`, as it does while no
 * orchestrator runs. The call that queued a signal has checked the deadline, so every queued signal is in time.
 *
 * WQ3. Before a step's wait for a signal times out, the queued signals of its run are applied. The queue is read after
 *      the deadline, so it has every signal that was committed before.
 */
import { advance } from "../../../machines/workflows/advance.js";
import { signalInTime } from "../../../machines/workflows/control.js";
import { keepRejectedSignal } from "../../../machines/workflows/rejected-signals.js";
import type { Run } from "../../../machines/workflows/run.js";
import { decodeRecord } from "../../../machines/workflows/typed-values.js";
import { ignoring } from "../../base/mishaps.js";
import type { SignalQueue, StoredSignal, UserWrite } from "../state/state-manager.js";
import type { SignalSchemas } from "./signal-schemas.js";

/** Whether a step's wait for a signal has reached its deadline at the run's time. */
export function hasOverdueSignalWait({ steps, nowMs }: Run): boolean {
  if ((steps.nextAlarmed?.alarmMs ?? Infinity) > nowMs) return false;
  if (![...steps.waits.keys()].some(isSignalWait)) return false;
  return [...steps.byId.values()].some((step) => step.alarmMs <= nowMs && step.waitsFor.some(isSignalWait));
}

/**
 * Applies the run's queued signals, and returns the writes that take them from the queue. Call it only with a run that
 * is loaded already: if another writer applies one of them first, this commit then loses by its version.
 * A signal that the run or its schema rejects stays queued, so that `applyQueuedSignals` reports it.
 * If a signal cannot be checked now, this throws and leaves the run as it was.
 */
export async function applySignalsInTime(
  run: Run,
  queue: SignalQueue,
  schemas: SignalSchemas,
): Promise<readonly UserWrite[]> {
  const valid: StoredSignal[] = [];
  const rejected: StoredSignal[] = [];
  for (const stored of await queue.ofRun(run.summary.id)) {
    const queued = decodeRecord(stored);
    if (queued.createdMs !== run.summary.createdMs) continue;
    const checked = await schemas.checkQueued(queued).catch(ignoring("INVALID_OPTION"));
    if (checked === null) rejected.push(queued);
    else valid.push({ ...queued, value: checked.value });
  }
  const removals: UserWrite[] = [];
  for (const queued of valid) {
    advance(run);
    if (signalInTime(run, queued.name, queued.value, queued) === null) removals.push(queue.removalIfQueued(queued.key));
  }
  for (const queued of rejected) keepRejectedSignal(run, queued, schemas.mayPredate(queued)); // WQ4
  return removals;
}

function isSignalWait(waitsFor: string): boolean {
  return waitsFor.startsWith("signal:");
}
