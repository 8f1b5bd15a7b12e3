/** Deleting runs that have ended. */
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import type { RunSummary } from "../../../machines/workflows/records.js";
import type { Retention, RunQuery, StateManager } from "../state/state-manager.js";

const ENDED: RunQuery = {
  status: ["completed", "failed", "cancelled"],
  parent: null,
  orderBy: "endedMs",
  limit: 5_000,
};

/** Its children first, so that none is left without a parent. False if one of them is at work, or has changed meanwhile. */
export async function deleteRun(state: StateManager, run: RunSummary): Promise<boolean> {
  if (!(hasEnded(run) || run.status === "pending") || run.dueMs !== null) return false;
  for (const child of await state.list({ parent: run.id, limit: Number.MAX_SAFE_INTEGER })) {
    if (!(await deleteRun(state, child))) return false;
  }
  return state.delete(run.id, run.version);
}

export interface Pruning {
  readonly nowMs: number;
  /** What has ended less long ago stays: other processes may be waiting to read it. */
  readonly graceMs: number;
  readonly signal: AbortSignal;
}

/** Returns how many it has deleted, children not counted. */
export async function prune(
  state: StateManager,
  { endedMs, endedMax }: Retention,
  { nowMs, graceMs, signal }: Pruning,
): Promise<number> {
  const olderThan = (ms: number): RunQuery => ({
    ...ENDED,
    endedBeforeMs: Math.floor(nowMs - Math.max(ms, graceMs)) + 1,
  });
  const old = endedMs === undefined ? 0 : await deleteAll(state, olderThan(endedMs), signal);
  return old + (endedMax === undefined ? 0 : await deleteAll(state, { ...olderThan(0), offset: endedMax }, signal));
}

/** Deletions under way at a time. */
const LANES = 32;

async function deleteAll(state: StateManager, query: RunQuery, signal: AbortSignal): Promise<number> {
  const runs = await state.list(query);
  let count = 0;
  for (let place = 0; place < runs.length; place += LANES) {
    signal.throwIfAborted();
    count += (await Promise.all(runs.slice(place, place + LANES).map((run) => deleteRun(state, run)))).filter(
      Boolean,
    ).length;
  }
  return count > 0 && runs.length === query.limit ? count + (await deleteAll(state, query, signal)) : count;
}
