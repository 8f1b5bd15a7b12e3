/** A re-run as its user wishes it, made a decision on a run. */
import type { StepDefinition, WorkflowDefinition } from "../../machines/workflows/definition.js";
import type { Values } from "../../machines/workflows/records.js";
import { namesIn } from "../../machines/workflows/references.js";
import { rerun, type RerunDifference } from "../../machines/workflows/rewind.js";
import type { Run } from "../../machines/workflows/run.js";
import { known } from "../option-checks.js";
import type { RerunOptions } from "./change-options.js";
import { resolve } from "./definition/catalog.js";
import { checkVariables, checkWorkflow } from "./definition/definition-checks.js";
import { boundedJson } from "./definition/json.js";
import type { ResolvedOptions } from "./orchestration/options.js";

/** The decision returns what it did, or why it is refused; for bad input it throws, before it has changed anything. */
export async function replan(
  { state, valueBytesMax }: ResolvedOptions,
  options: RerunOptions,
): Promise<(run: Run) => RerunDifference | string> {
  const { workflow, downstream = true } = options;
  const from = options.from === undefined ? null : [options.from].flat();
  const changed = boundedJson("variables", options.variables, valueBytesMax);
  const inputs = boundedJson("inputs", options.inputs, valueBytesMax);
  const given = workflow === undefined ? null : await resolve(state, checkWorkflow(workflow));
  return (run) => {
    const definition = withInputs(given ?? run.plan.definition, inputs);
    const variables = { ...run.plan.variables, ...changed };
    checkVariables(definition, variables);
    const isSame = definition === run.plan.definition && changed === undefined;
    const plan = isSame
      ? run.plan
      : { ...run.plan, definition, variables, maxParallel: given?.maxParallel ?? run.plan.maxParallel };
    return rerun(run, { plan, from, downstream });
  };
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
