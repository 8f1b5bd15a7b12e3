/** Sums up a held run for the explanation of its actor. */
import type { Remedy } from "../../../machines/state/remedies.js";
import type { RunStatus } from "../../../machines/workflows/lifecycles.js";
import type { Run } from "../../../machines/workflows/run.js";
import type { Step } from "../../../machines/workflows/step.js";
import type { Endpoint } from "../../node-api/node.js";
import { attemptId } from "../execution/assignment.js";
import { explainRun, findRun } from "../reading.js";
import type { StateManager } from "../state/state-manager.js";
import { predecessorOf } from "../orchestration/predecessors.js";

export interface HeldRunStatus {
  readonly state: RunStatus;
  readonly explanation: string;
  /** The failed attempts of the step that holds the run up. */
  readonly attempts: number;
  readonly isBlocked: boolean;
  readonly remedy?: Remedy;
}

const BLOCKED: ReadonlySet<RunStatus> = new Set(["paused", "failed", "cancelled"]);

/** Returns null if there is no such run. A run that waits for a child run is explained by that child. */
export async function statusOfRun(node: Endpoint, state: StateManager, id: string): Promise<HeldRunStatus | null> {
  const run = await findRun(state, id);
  if (run === null) return null;
  const { explanation, steps, remedy } = await explainRun(node, state, run, 1);
  const [first] = steps;
  const step = run.steps.byId.get(first?.id ?? "");
  const childId = BLOCKED.has(run.status) ? undefined : childIdOf(run, step);
  const child = childId === undefined ? null : await statusOfRun(node, state, childId);
  if (child !== null)
    return { ...child, state: run.status, explanation: `step ${first?.id} waits for its child: ${child.explanation}` };
  const record = step?.record;
  const predecessor = run.hasPredecessor ? await predecessorOf(state, run.summary) : undefined;
  const isStepBlocked = record?.status === "unrunnable" || record?.isPaused === true;
  // Only the step's own explanation says where its attempt runs, and why its task waits.
  const isTold = first === undefined || explanation.includes(first.explanation);
  const place = isTold ? "" : `; ${first.id}: ${first.explanation}`;
  return {
    state: run.status,
    explanation: explanation + place,
    attempts: record?.failures ?? 0,
    isBlocked: BLOCKED.has(run.status) || isStepBlocked || predecessor?.undo === "failed",
    ...(remedy && { remedy }),
  };
}

function childIdOf(run: Run, step: Step | undefined): string | undefined {
  if (step?.isAtWork !== true || step.vertex.kind !== "workflow") return undefined;
  return attemptId(run.summary, step.child.stepId, step.child.token);
}
