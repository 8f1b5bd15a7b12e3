/** A re-run as its user wishes it, made a decision on a run. */
import type { StepDefinition, WorkflowDefinition } from "../../machines/workflows/definition.js";
import { hasEnded } from "../../machines/workflows/lifecycles.js";
import type { Values } from "../../machines/workflows/records.js";
import { namesIn } from "../../machines/workflows/references.js";
import { rerun, type RerunDifference } from "../../machines/workflows/rewind.js";
import type { Run } from "../../machines/workflows/run.js";
import { unsettledChildren } from "../../machines/workflows/undo.js";
import { known } from "../base/option-checks.js";
import type { RerunOptions } from "./change-options.js";
import { resolve } from "./definition/catalog.js";
import { checkVariables, checkWorkflow } from "./definition/definition-checks.js";
import { boundedFields } from "./definition/json.js";
import type { ResolvedOptions } from "./orchestration/options.js";
import { loadRun } from "./reading.js";
import type { StateManager } from "./state/state-manager.js";

/** The decision returns what it did, or why it is refused; for bad input it throws, before it has changed anything. */
export async function replan(
  { state, valueBytesMax }: ResolvedOptions,
  id: string,
  options: RerunOptions,
): Promise<(run: Run) => RerunDifference | string> {
  const { workflow, downstream = true } = options;
  const from = options.from === undefined ? null : [options.from].flat();
  const changed = boundedFields("variables", options.variables, valueBytesMax);
  const inputs = boundedFields("inputs", options.inputs, valueBytesMax);
  const given = workflow === undefined ? null : await resolve(state, checkWorkflow(workflow));
  const settledChildren = await settledChildrenOf(state, id);
  return (run) => {
    const definition = withInputs(given ?? run.plan.definition, inputs);
    const variables = { ...run.plan.variables, ...changed };
    checkVariables(definition, variables, run.plan.allowMissingVariables);
    const isSame = definition === run.plan.definition && changed === undefined;
    const plan = isSame
      ? run.plan
      : { ...run.plan, definition, variables, maxParallel: given?.maxParallel ?? run.plan.maxParallel };
    return rerun(run, { plan, from, downstream, settledChildren });
  };
}

/** A parent does not learn by itself that an operator has finished the undo of its child, or has deleted that child. */
async function settledChildrenOf(state: StateManager, parentId: string): Promise<readonly string[]> {
  const ids = unsettledChildren(await loadRun(state, parentId)).map(({ id }) => id);
  const children = ids.length === 0 ? [] : await state.list({ ids, limit: ids.length });
  const open = new Set(children.filter((child) => !hasEnded(child) || child.undo === "failed").map(({ id }) => id));
  return ids.filter((id) => !open.has(id));
}

/** A step keeps the dependencies that its old input gave it. */
function withInputs(definition: WorkflowDefinition, inputs: Values | undefined): WorkflowDefinition {
  if (inputs === undefined) return definition;
  known(
    "inputs",
    inputs,
    definition.steps.map(({ id }) => id),
  );
  const change = (step: StepDefinition): StepDefinition => {
    if (!Object.hasOwn(inputs, step.id)) return step;
    return {
      ...step,
      input: inputs[step.id],
      dependencies: [...new Set([...(step.dependencies ?? []), ...namesIn(step, "result")])],
    };
  };
  return checkWorkflow({ ...definition, steps: definition.steps.map(change) }) as WorkflowDefinition;
}
