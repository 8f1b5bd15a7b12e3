/** Adds to a run's explanation what its running child workflows wait for. The run itself only knows that they run. */
import { Run } from "../../machines/workflows/run.js";
import type { Step } from "../../machines/workflows/step.js";
import { explain, type RunExplanation, type StepExplanation } from "../../machines/workflows/views.js";
import { ignoring } from "../base/mishaps.js";
import { attemptId } from "./execution/assignment.js";
import type { StateManager } from "./state/state-manager.js";

/** So many children of a run are loaded; of each of those, only one. The others are only named. */
const LOADED_MAX = 10;

export async function withChildWaits(
  state: StateManager,
  run: Run,
  orchestrators: readonly string[],
  explained: RunExplanation,
  loadedMax = LOADED_MAX,
): Promise<RunExplanation> {
  const parents = explained.steps.filter(({ id }) => runsChild(run.steps.byId.get(id)));
  const follow = async (told: StepExplanation, place: number): Promise<readonly [StepExplanation, StepExplanation]> => {
    const { stepId, token } = (run.steps.byId.get(told.id) as Step).child;
    const id = attemptId(run.summary, stepId, token);
    const child = place < loadedMax ? await explainChild(state, id, run.nowMs, orchestrators) : null;
    const explanation = `waits for its child: ${child?.explanation ?? `run ${id}`}`;
    return [told, { ...told, explanation, childRuns: [id, ...(child?.childRuns ?? [])] }];
  };
  const followed = new Map(await Promise.all(parents.map(follow)));
  const steps = explained.steps.map((step) => followed.get(step) ?? step);
  const [before, after] = followed.entries().next().value ?? [];
  if (before === undefined || after === undefined) return explained;
  const [plain, full] = [`; step ${before.id} ${before.explanation}`, `; step ${after.id} ${after.explanation}`];
  const { explanation } = explained;
  return {
    ...explained,
    explanation: explanation.includes(plain) ? explanation.replace(plain, () => full) : explanation + full,
    steps,
    childRuns: after.childRuns ?? [],
  };
}

function runsChild(step: Step | undefined): boolean {
  return step?.isAtWork === true && step.vertex.kind === "workflow";
}

/** Returns null for a child that is not stored yet, or that only a later release can read. */
async function explainChild(
  state: StateManager,
  id: string,
  nowMs: number,
  orchestrators: readonly string[],
): Promise<RunExplanation | null> {
  const load = async (): Promise<Run | null> => {
    const stored = await state.load(id);
    return stored && new Run(stored.summary, stored);
  };
  const child = await load().catch(ignoring("WORKFLOW_TOO_NEW"));
  if (child === null) return null;
  child.nowMs = nowMs;
  return await withChildWaits(state, child, orchestrators, explain(child, orchestrators), 1);
}
