/**
 * Finds the runs that can only fail, but wait for a signal. Such a run stays `running`, so nothing else reports it, and
 * its parent cannot go on. It is not ended for that, because an operator may still settle the failed step.
 *
 * A run is _doomed_ once a step has failed whose failure is not allowed. No signal changes that.
 */
import type { RunSummary } from "../../../../machines/workflows/records.js";
import type { RunAtStep, RunReader } from "./held-up-undos.js";

const LOADED_MAX = 1_000;

export async function findDoomedRuns(runs: RunReader, open: readonly RunSummary[]): Promise<readonly RunAtStep[]> {
  const ids = idsWaitingForSignal(open);
  const failing = ids.length === 0 ? [] : await runs.list({ ids, step: { status: "failed" }, limit: ids.length });
  const found: RunAtStep[] = [];
  for (const summary of failing.slice(-LOADED_MAX)) {
    const run = await runs.find(summary.id);
    if (run?.status === "running" && run.undo === undefined && run.failed.length > 0)
      found.push({ ...summary, step: run.failed[0] ?? "" });
  }
  return found;
}

/** A run also waits for the signals of the runs below it. */
function idsWaitingForSignal(open: readonly RunSummary[]): readonly string[] {
  const byId = new Map(open.map((run) => [run.id, run]));
  const waiting = new Set(open.filter(({ waitsFor }) => waitsFor.some((wait) => wait.startsWith("signal:"))));
  for (const { parent } of waiting) {
    const above = parent === null ? undefined : byId.get(parent);
    if (above !== undefined) waiting.add(above);
  }
  return Array.from(waiting, ({ id }) => id);
}
