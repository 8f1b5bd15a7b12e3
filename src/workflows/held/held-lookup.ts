/** Reads what has become of runs for which actors wait. Questions that come at the same time share a read. */
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import type { RunSummary } from "../../../machines/workflows/records.js";
import { stateOf, type WorkflowState } from "../../../machines/workflows/views.js";
import { GroupCommit } from "../../base/async/group-commit.js";
import { findRun } from "../reading.js";
import type { StateManager } from "../state/state-manager.js";

/** `missing`: the run does not exist, is not held, or has not begun. */
export type HeldState = WorkflowState | "missing" | "running";

const IDS_MAX = 256;

/** `stateOf` returns the state of a run that has ended. */
export function heldLookup(state: StateManager): { stateOf(id: string): Promise<HeldState> } {
  const write = (ids: readonly string[]): Promise<readonly HeldState[]> => read(state, ids);
  const reads = new GroupCommit({ lanes: 2, shareOf: () => 1 / IDS_MAX, write });
  return { stateOf: (id) => reads.add(id) };
}

async function read(state: StateManager, ids: readonly string[]): Promise<readonly HeldState[]> {
  const summaries = new Map((await state.list({ ids, limit: ids.length })).map((summary) => [summary.id, summary]));
  return await Promise.all(ids.map((id) => heldStateOf(state, summaries.get(id))));
}

async function heldStateOf(state: StateManager, summary: RunSummary | undefined): Promise<HeldState> {
  if (summary?.hold === undefined || summary.status === "pending") return "missing";
  if (!hasEnded(summary)) return "running";
  const run = await findRun(state, summary.id);
  if (run === null) return "missing";
  return hasEnded(run) ? stateOf(run) : "running";
}
