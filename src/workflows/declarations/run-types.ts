/** The types of `workflows(node).of(declaration)`. */
import type { CancelOptions, StepUpdate } from "../../../machines/workflows/control.js";
import type { RerunDifference } from "../../../machines/workflows/rewind.js";
import type { StepState, WorkflowState } from "../../../machines/workflows/views.js";
import type { WaitOptions } from "../../base/async/deadline.js";
import type { Failure } from "../../tree/node/options/failures.js";
import type { ChangeOptions, RerunOptions, RestartOptions, SendSignalOptions } from "../change-options.js";
import type { RunOptions } from "../orchestration/options.js";
import type { WorkflowTypes } from "./builder-types.js";

type StepId<Types extends WorkflowTypes> = keyof Types["results"] & string;

/** A declared step, one of its elements, or its undo step. */
type AnyStepId<Types extends WorkflowTypes> = StepId<Types> | `${StepId<Types>}[${string}]`;

/** A run of a declared workflow. A step's `result` is there once that step has completed. */
export interface TypedRunState<Types extends WorkflowTypes, Output = unknown> extends Omit<
  WorkflowState,
  "variables" | "steps" | "output"
> {
  readonly variables: Types["variables"];
  readonly steps: {
    readonly [Id in StepId<Types>]: Omit<StepState, "result"> & { readonly result?: Types["results"][Id] };
  } & {
    readonly [id: `${string}[${string}]`]: StepState | undefined;
  };
  readonly output: Output;
}

type StartOptions = Omit<RunOptions, "variables"> & WaitOptions;

type SignalArguments<Value> = undefined extends Value
  ? [value?: Value, options?: SendSignalOptions]
  : [value: Value, options?: SendSignalOptions];

/**
 * Starts and controls the runs of one declared workflow. Each call does what the call of `Workflows` with its name
 * does. An input or a signal value that breaks its schema is rejected with `InvalidOptionError`.
 */
export interface TypedRuns<Types extends WorkflowTypes> {
  create(input: Types["input"], options?: StartOptions): Promise<string>;
  start(input: Types["input"], options?: StartOptions): Promise<string>;
  run(
    input: Types["input"],
    options?: Omit<StartOptions, "transaction">,
  ): Promise<TypedRunState<Types, Types["output"]>>;
  /** @throws ExecutionError; OrchestrationError `WORKFLOW_REFUSED` for a run of another workflow, or an output that breaks its schema */
  result(id: string, options?: WaitOptions): Promise<TypedRunState<Types, Types["output"]>>;
  /** `output` is untyped here, because the run may not have completed. */
  get(id: string, options?: { readonly version?: number } & WaitOptions): Promise<TypedRunState<Types>>;
  signal<Name extends keyof Types["signals"] & string>(
    id: string,
    name: Name,
    ...rest: SignalArguments<Types["signals"][Name]>
  ): Promise<void>;
  updateStep<Id extends AnyStepId<Types>>(
    id: string,
    stepId: Id,
    update: Omit<StepUpdate, "result"> &
      RestartOptions & { readonly result?: Id extends StepId<Types> ? Types["results"][Id] : unknown },
  ): Promise<void>;
  /** Cancels a run, as `Workflows.cancel` does. */
  cancel(id: string, options?: CancelOptions & ChangeOptions): Promise<void>;
  /** `variables` replace stored variables, so the input schema does not see them. */
  rerun(
    id: string,
    options?: Omit<RerunOptions, "from" | "variables" | "inputs" | "workflow"> & {
      readonly from?: AnyStepId<Types> | readonly AnyStepId<Types>[];
      readonly variables?: { readonly [Name in keyof Types["variables"]]?: Types["variables"][Name] };
    },
  ): Promise<RerunDifference>;
  /**
   * Returns the code and details of the error that failed a run of this workflow, also from inside a child workflow.
   * Returns undefined for any other error, and for a step error without a code.
   */
  failureOf(error: unknown): Failure<Types["errors"]> | undefined;
}
