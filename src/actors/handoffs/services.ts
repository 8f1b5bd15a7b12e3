/** The services of a node that run the hand-offs of its actors. */
import { WrongStateError } from "../../base/errors.js";
import type { Endpoint } from "../../node-api/node.js";
import { heldTasksOf } from "../../tasks/tasks.js";
import { heldRunsOf } from "../../workflows/workflows.js";
import type { ActorKind } from "../kind/actor-kind.js";
import { enqueuesTasks } from "../kind/enqueue-action.js";
import { handoffSpecsOf } from "../kind/handoff-logic.js";
import type { HandoffPort } from "../shard/handoffs/handoff-port.js";
import { TaskChannel } from "./task-channel.js";
import { WorkflowChannel } from "./workflow-channel.js";

export interface ServiceCheck {
  /** A node that has not started cannot ask its root. Its hand-offs then wait, and say why. */
  readonly isStarted: boolean;
  readonly signal: AbortSignal;
}

export function handoffPort(node: Endpoint, kind: ActorKind): HandoffPort {
  return (type, holder) =>
    type === "task" ? new TaskChannel(node, kind.name, holder) : new WorkflowChannel(node, kind, holder);
}

/** Whether the actors of a kind start tasks or workflow runs. */
export function usesHandlers(kind: ActorKind): boolean {
  return handoffSpecsOf(kind).length > 0 || enqueuesTasks(kind);
}

/** @throws NotHostedError; WrongStateError for a node without workflows */
export async function checkHandoffServices(
  node: Endpoint,
  kinds: readonly ActorKind[],
  { isStarted, signal }: ServiceCheck,
): Promise<void> {
  const specs = kinds.flatMap(handoffSpecsOf);
  const workflow = specs.find(({ type }) => type === "workflow");
  const runs = workflow && heldRunsOf(node);
  if (workflow !== undefined && runs === undefined) {
    const advice = "call workflows(node, options) before host()";
    throw new WrongStateError(
      `actors invoke the workflow ${workflow.name}, but ${node.path} has no workflows; ${advice}`,
    );
  }
  if (!isStarted) return;
  await runs?.check(signal);
  if (specs.some(({ type }) => type === "task") || kinds.some(enqueuesTasks)) await heldTasksOf(node).check(signal);
}
