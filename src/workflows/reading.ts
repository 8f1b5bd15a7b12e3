/** Runs as they are written, for whoever looks. */
import { unsealChange } from "../../machines/workflows/format.js";
import { isGivenUp } from "../../machines/workflows/given-up.js";
import { type RunChange, snapshotOf } from "../../machines/workflows/records.js";
import { Run } from "../../machines/workflows/run.js";
import { explain, type RunExplanation, type StepExplanation } from "../../machines/workflows/views.js";
import { InvalidOptionError } from "../base/errors.js";
import { propertyOf } from "../base/mishaps.js";
import type { Endpoint } from "../node-api/node.js";
import { tasks } from "../tasks/tasks.js";
import { withChildWaits } from "./child-waits.js";
import { checkName } from "./definition/json.js";
import { attemptId } from "./execution/assignment.js";
import { isEnvelope } from "./execution/large-context.js";
import { wallMs } from "./execution/waiting.js";
import { topRunOf } from "./state/top-run.js";
import { predecessorOf } from "./orchestration/predecessors.js";
import { runNotFound } from "./orchestration/run-writer.js";
import type { StateManager } from "./state/state-manager.js";

/** Steps of which an explanation says where they run: each may be a question to the board. */
const PLACED_MAX = 100;

export async function findRun(state: StateManager, id: string): Promise<Run | null> {
  const stored = await state.load(id);
  return stored && new Run(stored.summary, stored);
}

export async function loadRun(state: StateManager, id: string): Promise<Run> {
  const run = await findRun(state, checkName("id", id));
  if (run === null) throw runNotFound(id);
  return run;
}

/** Returns the id of the run that still needs the result of a step's task, which the task queue cannot know, or null. */
export async function runAwaiting(state: StateManager, taskId: string, input: unknown): Promise<string | null> {
  const runId = propertyOf(isEnvelope(input) ? input.handoff : input, "workflowId");
  const run = typeof runId === "string" ? await findRun(state, runId) : null;
  if (run === null) return null;
  const isAwaited = [...run.steps.byId.values()].some(
    ({ isAtWork, child }) => isAtWork && attemptId(run.summary, child.stepId, child.token) === taskId,
  );
  return isAwaited ? run.summary.id : null;
}

export async function loadVersion(state: StateManager, id: string, version: number): Promise<Run> {
  const [summary] = await state.list({ ids: [checkName("id", id)] });
  const changes = await state.changes(id, { from: 1, to: version });
  if (summary === undefined || changes.length === 0) throw runNotFound(id);
  if (changes.length < version)
    throw new InvalidOptionError("version", version, `a version that run ${id} has, from 1 to ${changes.length}`);
  const { status, atMs } = changes.at(-1) as RunChange;
  const run = new Run({ ...summary, status, owner: null, updatedMs: atMs, endedMs: null }, snapshotOf(changes));
  run.summary = run.summarize(version);
  return run;
}

export async function loadHistory(
  state: StateManager,
  id: string,
  range: { readonly from: number; readonly to: number },
): Promise<readonly RunChange[]> {
  const changes = await state.changes(checkName("id", id), range);
  if (changes.length === 0 && (await state.list({ ids: [id] })).length === 0) throw runNotFound(id);
  return changes.map(shownChange);
}

/** Leaves out the seal, and the placeholders that releases 0.6.0 to 0.12.0 have stored. */
function shownChange(change: RunChange): RunChange {
  const steps = change.steps.filter(({ isPlaceholder }) => isPlaceholder !== true);
  return unsealChange({ ...change, steps });
}

export async function explainRun(
  node: Endpoint,
  state: StateManager,
  run: Run,
  limit?: number,
): Promise<RunExplanation> {
  run.nowMs = wallMs(node.clock);
  const orchestrators = (await state.peers()).map((peer) => peer.id);
  const explained = explain(run, orchestrators, limit);
  const places = await Promise.all(explained.steps.slice(0, PLACED_MAX).map((step) => withPlace(node, run, step)));
  const { steps: placed, ...summary } = await withChildWaits(state, run, orchestrators, {
    ...explained,
    steps: places,
  });
  const top = await topRunOf(state, run.summary);
  const earlier = await explainPredecessor(state, run, orchestrators);
  return {
    ...summary,
    ...(earlier && { explanation: `${summary.explanation}: ${earlier.explanation}` }),
    ...(earlier?.remedy && { remedy: earlier.remedy }),
    steps: [...placed, ...explained.steps.slice(PLACED_MAX)],
    ...(top?.actor !== undefined && { actor: top.actor, isAwaited: !isGivenUp(top) }),
  };
}

async function explainPredecessor(
  state: StateManager,
  run: Run,
  orchestrators: readonly string[],
): Promise<RunExplanation | null> {
  const found = run.hasPredecessor ? await predecessorOf(state, run.summary) : undefined;
  const earlier = found === undefined ? null : await findRun(state, found.id);
  if (earlier === null) return null;
  earlier.nowMs = run.nowMs;
  return explain(earlier, orchestrators, 1);
}

/** Says where an attempt is, and what the board knows of its task. */
async function withPlace(node: Endpoint, run: Run, told: StepExplanation): Promise<StepExplanation> {
  const step = run.steps.byId.get(told.id);
  if (step?.isAtWork !== true || step.vertex.kind === "workflow") return told;
  const at = (place: string): StepExplanation => ({ ...told, explanation: `${told.explanation} ${place}` });
  if (!step.isDetached) return at(`at ${step.definition.node ?? run.owner}`);
  const id = attemptId(run.summary, step.child.stepId, step.child.token);
  const task = await tasks(node)
    .explain(id)
    .catch(() => null);
  return at(`as the task ${id}${task === null ? "" : `: ${task.explanation}`}`);
}
