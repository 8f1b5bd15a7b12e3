/** Reads what has become of runs for which actors wait. Questions that come at the same time share a read. */
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import type { RunSummary } from "../../../machines/workflows/records.js";
import { Run } from "../../../machines/workflows/run.js";
import { stateOf, type WorkflowState } from "../../../machines/workflows/views.js";
import { GroupCommit } from "../../async/group-commit.js";
import type { StateManager } from "../state/state-manager.js";

/** `missing`: the run does not exist, is not held, or has not begun. */
export type HeldState = WorkflowState | "missing" | "running";

const IDS_MAX = 256;

export class HeldLookup {
  readonly #reads: GroupCommit<string, HeldState>;

  constructor(port: { readonly state: StateManager }) {
    this.#reads = new GroupCommit({ lanes: 2, shareOf: () => 1 / IDS_MAX, write: (ids) => read(port.state, ids) });
  }

  /** Returns the state of a run that has ended. */
  stateOf(id: string): Promise<HeldState> {
    return this.#reads.add(id);
  }
}

async function read(state: StateManager, ids: readonly string[]): Promise<readonly HeldState[]> {
  const summaries = new Map((await state.list({ ids, limit: ids.length })).map((summary) => [summary.id, summary]));
  return await Promise.all(ids.map((id) => heldStateOf(state, summaries.get(id))));
}

async function heldStateOf(state: StateManager, summary: RunSummary | undefined): Promise<HeldState> {
  if (summary?.hold === undefined || summary.status === "pending") return "missing";
  if (!hasEnded(summary)) return "running";
  const stored = await state.load(summary.id);
  if (stored === null) return "missing";
  const run = new Run(stored.summary, stored);
  return hasEnded(run) ? stateOf(run) : "running";
}
