/** Warns of steps that can never run. Every start of a workflow finds them again, so each is logged once a minute. */
import { deadStepsOf } from "../../machines/workflows/dead-steps.js";
import type { WorkflowDefinition } from "../../machines/workflows/definition.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import { isRepeatedRejection } from "../tree/node/core/overload.js";
import type { Endpoint } from "../tree/node/node.js";

export function warnOfDeadSteps(node: Endpoint, definition: WorkflowDefinition): void {
  const core = coreOf(node);
  if (!core) return;
  const { name: workflow } = definition;
  for (const stepId of deadStepsOf(definition)) {
    if (isRepeatedRejection(core, `dead step ${workflow} ${stepId}`)) continue;
    const message = `step ${stepId} can never run, because it needs branches that exclude each other; to join them, give it trigger: "none_failed"`;
    core.log.warn({ event: "step.neverRuns", path: node.path, workflow, stepId }, message);
  }
}
