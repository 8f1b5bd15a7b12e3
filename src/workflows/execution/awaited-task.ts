/** Finds the run that still needs the result of a step's task. The task queue cannot know whether a run has stored it. */
import { Run } from "../../../machines/workflows/run.js";
import { propertyOf } from "../../mishaps.js";
import type { StateManager } from "../state/state-manager.js";
import { attemptId } from "./assignment.js";
import { isEnvelope } from "./large-context.js";

/** Returns the id of the run that waits for the task with this id and input, or null. */
export async function runAwaiting(state: StateManager, taskId: string, input: unknown): Promise<string | null> {
  const runId = propertyOf(isEnvelope(input) ? input.handoff : input, "workflowId");
  const stored = typeof runId === "string" ? await state.load(runId) : null;
  if (stored === null) return null;
  const { summary, steps } = new Run(stored.summary, stored);
  const isAwaited = [...steps.byId.values()].some(
    ({ isAtWork, child }) => isAtWork && attemptId(summary, child.stepId, child.token) === taskId,
  );
  return isAwaited ? summary.id : null;
}
