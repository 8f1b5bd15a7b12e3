/** Finds the top run of a child run. Only the top run knows the actor that has started it. */
import type { RunSummary } from "../../../machines/workflows/records.js";
import type { StateManager } from "./state-manager.js";

/** Returns the run itself, or for a child run the top run above it. Undefined if one of them is deleted. */
export async function topRunOf(
  state: Pick<StateManager, "list">,
  run: RunSummary | undefined,
): Promise<RunSummary | undefined> {
  if (run === undefined || run.parent === null) return run;
  const [parent] = await state.list({ ids: [run.parent] });
  return await topRunOf(state, parent);
}
