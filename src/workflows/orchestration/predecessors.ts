/** Finds the earlier runs of an actor whose undo a new run has to wait for. */
import { undoMarkOf } from "../../../machines/workflows/given-up.js";
import type { RunSummary } from "../../../machines/workflows/records.js";
import type { StateManager } from "../state/state-manager.js";

/** Returns the latest run of the same actor and workflow that was given up and may still undo steps. */
export async function predecessorOf(
  state: Pick<StateManager, "list">,
  run: Pick<RunSummary, "id" | "actor" | "name">,
): Promise<RunSummary | undefined> {
  const marked = await state.list({ waitsFor: undoMarkOf(run), name: run.name });
  return marked.find(
    ({ id, actor }) => id !== run.id && actor?.kind === run.actor?.kind && actor?.id === run.actor?.id,
  );
}
