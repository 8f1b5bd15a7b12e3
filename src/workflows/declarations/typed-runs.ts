/** The runs of one declared workflow: the calls of `Workflows`, with its types and schemas. */
import type { CancelOptions, StepUpdate } from "../../../machines/workflows/control.js";
import type { WorkflowDefinition } from "../../../machines/workflows/definition.js";
import type { Values } from "../../../machines/workflows/records.js";
import type { StoredError } from "../../../machines/state/stored-error.js";
import type { WorkflowState } from "../../../machines/workflows/views.js";
import type { WaitOptions } from "../../base/async/deadline.js";
import { dataRecord } from "../../base/data-checks.js";
import { type ExecutionError, InvalidOptionError, OrchestrationError } from "../../base/errors.js";
import { codeOf, propertyOf } from "../../base/mishaps.js";
import type { Failure } from "../../tree/node/options/failures.js";
import { validate } from "../../tree/node/options/schema-issues.js";
import { record } from "../../base/option-checks.js";
import type { Workflows } from "../api.js";
import type { ChangeOptions, RerunOptions } from "../change-options.js";
import type { RunOptions } from "../orchestration/options.js";
import type { DeclaredWorkflow, WorkflowTypes } from "./builder-types.js";
import { CheckedValue } from "../definition/checked-signal.js";
import type { TypedRuns } from "./run-types.js";
import { validateArgument } from "./validation.js";

/** `definitionOf` gives the definition to start, with its version once `define` has assigned one. */
export function typedRuns<Types extends WorkflowTypes>(
  flows: Workflows,
  declared: DeclaredWorkflow<Types>,
  definitionOf: () => WorkflowDefinition,
): TypedRuns<Types> {
  const { name } = declared.definition;
  const own = (state: WorkflowState): WorkflowState => {
    if (state.name === name) return state;
    throw new OrchestrationError(
      "WORKFLOW_REFUSED",
      `run ${state.id} belongs to the workflow ${state.name}, not ${name}`,
    );
  };
  const withOutput = async (state: WorkflowState): Promise<object> => ({
    ...state,
    output: await outputOf(declared.output, own(state)),
  });
  const runs: Record<keyof TypedRuns<Types>, unknown> = {
    ...typedWrites(flows, declared, definitionOf),
    create: async (input: unknown, options = {}) =>
      flows.create(definitionOf(), await withInput(declared, input, options)),
    run: async (input: unknown, options = {}) =>
      withOutput(await flows.run(definitionOf(), await withInput(declared, input, options))),
    result: async (id: string, options?: WaitOptions) => withOutput(await flows.result(id, options)),
    get: async (id: string, options?: WaitOptions) => own(await flows.get(id, options)),
    updateStep: (id: string, stepId: string, update: StepUpdate) => flows.updateStep(id, stepId, update),
    cancel: (id: string, options?: CancelOptions & ChangeOptions) => flows.cancel(id, options),
    rerun: (id: string, options?: RerunOptions) => flows.rerun(id, options),
    failureOf: (error: unknown) => failureOf(name, error),
  };
  return runs as TypedRuns<Types>;
}

/** The calls of `typedRuns` that only write. */
export function typedWrites<Types extends WorkflowTypes>(
  flows: Pick<Workflows, "start" | "signal">,
  declared: DeclaredWorkflow<Types>,
  definitionOf: () => WorkflowDefinition,
): Pick<TypedRuns<Types>, "start" | "signal"> {
  return {
    start: async (input, options = {}) => flows.start(definitionOf(), await withInput(declared, input, options)),
    signal: async (id: string, signal: string, value?: unknown, options?: ChangeOptions) => {
      const schema = declared.signals.get(signal);
      if (schema === undefined) return await flows.signal(id, signal, value, options);
      const valid = await validateArgument("value", schema, value);
      await flows.signal(id, signal, new CheckedValue(definitionOf(), valid, value), options);
    },
  };
}

async function withInput<Options extends object>(
  declared: DeclaredWorkflow,
  input: unknown,
  options: Options,
): Promise<Options & RunOptions> {
  const given = propertyOf(record("options", options), "variables");
  if (given !== undefined) throw new InvalidOptionError("variables", given, "left out: the input gives the variables");
  // The input's type or schema decides which fields are required.
  return { allowMissingVariables: true, ...options, variables: await variablesOf(declared, input) };
}

/** Returns the variables of a run with this input. @throws InvalidOptionError */
export async function variablesOf({ input: schema }: DeclaredWorkflow, input: unknown): Promise<Values> {
  const variables = await validateArgument("input", schema, input);
  return variables === undefined ? {} : dataRecord("input", variables as Values);
}

/** Returns the output of a completed run as the schema transforms it. @throws OrchestrationError */
export function outputOf(schema: DeclaredWorkflow["output"], state: WorkflowState): Promise<unknown> {
  const invalid = (issues: string): Error =>
    new OrchestrationError("WORKFLOW_REFUSED", `run ${state.id} has completed, but its output is invalid: ${issues}`);
  return validate(schema, state.definition.output === undefined ? undefined : state.output, invalid);
}

function failureOf(name: string, error: unknown): Failure | undefined {
  if (codeOf(error) !== "WORKFLOW_FAILED" || propertyOf(error, "workflow") !== name) return undefined;
  let failure: StoredError | undefined = (error as ExecutionError).failure;
  while (failure?.code === "CHILD_FAILED" && failure.cause !== undefined) failure = failure.cause;
  if (failure?.code === undefined) return undefined;
  return { code: failure.code, details: failure.details, retryable: propertyOf(failure, "isFinal") !== true };
}
