/** From a step of a run to what its executor gets, directly or as a handoff message. */
import { createHash } from "node:crypto";
import { withBuffers } from "../../../machines/state/buffer-marks.js";
import { INHERITED_TOKEN } from "../../../machines/workflows/inherited-keys.js";
import type { RunSummary } from "../../../machines/workflows/records.js";
import type { Run } from "../../../machines/workflows/run.js";
import type { Step } from "../../../machines/workflows/step.js";
import { FORMER_CHILDREN_MAX } from "../../../machines/workflows/unknown-outcome.js";
import { HandoffProtocol } from "../handoff/protocol.js";
import type { HandoffMessage, PreviousResult } from "../handoff/schema.js";
import type { Assignment } from "./executor.js";
import type { AttemptName } from "./running-executors.js";

export function attemptNameOf(run: Run, { id: stepId, record }: Step): AttemptName {
  const { failures = 0, firstToken } = record;
  return {
    runId: run.summary.id,
    stepId,
    attempt: failures + 1,
    idempotencyKey: idempotencyKeyOf(run, stepId, firstToken),
  };
}

export function idempotencyKeyOf({ summary, plan }: Run, stepId: string, firstToken: number | undefined): string {
  const inherited = firstToken === INHERITED_TOKEN ? plan.inherited?.[stepId]?.key : undefined;
  return inherited ?? `${summary.id}/${stepId}/${summary.createdMs}.${firstToken}`;
}

/** Returns the ids of the child runs that a step's attempts with these tokens have created, or were to create. */
export function childIdsOf({ summary, plan }: Run, stepId: string, tokens: readonly number[]): readonly string[] {
  const inherited = plan.inherited?.[stepId]?.childIds ?? [];
  const ids = tokens.flatMap((token) => (token === INHERITED_TOKEN ? inherited : attemptId(summary, stepId, token)));
  return ids.slice(0, FORMER_CHILDREN_MAX);
}

export function assignmentOf(run: Run, step: Step): Assignment {
  const { token = 0 } = step.record;
  const { definition, dependencies, source } = step.vertex;
  const { runId, attempt, idempotencyKey } = attemptNameOf(run, step);
  return {
    runId,
    stepId: step.id,
    step: definition,
    input: definition.input === undefined ? step.element : run.fill(step, definition.input),
    previousResults: dependencies
      .filter((id) => id !== source)
      .map((id) => previousResultOf(run.steps.byId.get(id) as Step)),
    variables: run.plan.variables,
    workflowContext: run.plan.context,
    attempt,
    token,
    idempotencyKey,
  };
}

function previousResultOf({ id, record: { status, error }, result }: Step): PreviousResult {
  // Handoffs have a limit of size, and may go to strangers.
  return { stepId: id, status, result, error: error && Object.assign({}, error, { stack: undefined }) };
}

/** The id of an attempt's task or child workflow, which every orchestrator works out alike. It begins as `childPrefix` says. */
export function attemptId({ id, createdMs }: RunSummary, stepId: string, token: number): string {
  const digest = createHash("sha256")
    .update(JSON.stringify([id, createdMs, stepId, token]))
    .digest("base64url");
  return `${`${id}/${stepId}`.slice(0, 110).toWellFormed()}.${digest.slice(0, 12)}`;
}

/** `summary` is of the version that started the attempt, `path` of the orchestrator. */
export function toHandoff(assignment: Assignment, summary: RunSummary, path: string): HandoffMessage {
  const { runId, stepId, step, input, previousResults, variables, workflowContext: shared, ...numbers } = assignment;
  const { type = step.id, agentId = step.node ?? type, description = stepId } = step;
  return HandoffProtocol.create({
    handoffId: attemptId(summary, stepId, assignment.token),
    timestamp: new Date(summary.updatedMs).toISOString(),
    workflowId: runId,
    sourceAgentId: path,
    sourceAgentType: "orchestrator",
    targetAgentId: agentId,
    targetAgentType: type,
    taskDescription: description,
    context: { input, previousResults, variables, shared },
    progress: { completedSteps: summary.progress.ended, totalSteps: summary.progress.total },
    metadata: { stepId, step: { ...step, map: undefined, input: undefined }, ...numbers },
  });
}

/** Also of a message that no orchestrator has made. */
export function fromHandoff({
  handoffId,
  workflowId: runId = "",
  target,
  context,
  metadata = {},
}: HandoffMessage): Assignment {
  const {
    input,
    previousResults = [],
    variables = {},
    shared: workflowContext = {},
  } = withBuffers(context, metadata["$buffers"]);
  const {
    stepId = target.agentType,
    step = { id: stepId },
    attempt = 1,
    token = 0,
    idempotencyKey = handoffId,
  } = metadata as Partial<Assignment>;
  return { runId, stepId, step, input, previousResults, variables, workflowContext, attempt, token, idempotencyKey };
}
