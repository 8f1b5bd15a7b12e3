/** The public interface of workflows. */
import type { CancelOptions, PauseOptions, StepUpdate } from "../../machines/workflows/control.js";
import type { Workflow, WorkflowDefinition, WorkflowName } from "../../machines/workflows/definition.js";
import type { RunChange, RunSummary } from "../../machines/workflows/records.js";
import type { RerunDifference } from "../../machines/workflows/rewind.js";
import type { RunExplanation, WorkflowState } from "../../machines/workflows/views.js";
import type { WaitOptions } from "../base/async/deadline.js";
import type { Given } from "../tree/node/options/operation.js";
import type { ChangeOptions, RerunOptions, RestartOptions, SendSignalOptions } from "./change-options.js";
import type { DeclaredWorkflow, WorkflowTypes } from "./declarations/builder-types.js";
import type { TypedRuns } from "./declarations/run-types.js";
import type { StepType, TypedExecutor } from "./declarations/step-type.js";
import type { Executor } from "./execution/executor.js";
import type { RunOptions } from "./orchestration/options.js";
import type { Retention, RunQuery } from "./state/state-manager.js";

/**
 * Defines, starts, reads and controls runs. Any process with the same state can make any call on any run, and a change
 * is stored when its call resolves. `timeoutMs` and `signal` end the wait, not the run or the change.
 *
 * Every call can throw `InvalidOptionError` or `UnsupportedPayloadError` for bad input, `StateManagerError` for an
 * outage, and `OrchestrationError` with the code `WORKFLOW_NOT_FOUND`, or `WORKFLOW_REFUSED` if the run's state does not
 * allow the call.
 */
export interface Workflows extends AsyncDisposable {
  /** Registers the executor of a declared step type, which gives the executor its types and schemas. */
  register<Input, Output, Taken, Returned>(
    type: StepType<Input, Output, Taken, Returned>,
    executor: TypedExecutor<Given<Taken>, Given<Returned>>,
  ): void;
  /** Registers the executor for steps of this type in this process, in place of an earlier one. Unrunnable steps of the type continue. */
  register(type: string, executor: Executor): void;
  /**
   * Stores a definition under its name, and returns its version. A known definition keeps its version, and a changed one
   * gets the next. A name means the highest version that a running process has defined.
   *
   * @throws DependencyError
   */
  define(
    definition: (WorkflowDefinition & { readonly name: string }) | DeclaredWorkflow,
    options?: WaitOptions,
  ): Promise<Required<WorkflowName>>;
  /**
   * Returns the typed calls for the runs of a declared workflow. They start the definition that this process declared,
   * with the version that `define` gave it here, if it was called.
   */
  of<Types extends WorkflowTypes>(workflow: DeclaredWorkflow<Types>): TypedRuns<Types>;
  /** Validates a workflow and the options of a run as `create` does, but stores nothing. Returns the workflow as plain data. */
  check(workflow: Workflow | DeclaredWorkflow, options?: RunOptions & WaitOptions): Promise<Workflow>;
  /** Creates a run that waits for `execute` or `resume`, and returns its id. @throws DependencyError, IdConflictError */
  create(workflow: Workflow, options?: RunOptions & WaitOptions): Promise<string>;
  /** Starts a run that `create` made, and waits for it as `result` does. */
  execute(id: string, options?: WaitOptions): Promise<WorkflowState>;
  /**
   * Starts a run in the background, and returns its id. Versions of a workflow count as the same workflow.
   *
   * @throws DependencyError; IdConflictError if the id belongs to another workflow
   */
  start(workflow: Workflow, options?: RunOptions & WaitOptions): Promise<string>;
  /** Starts a run, and waits for it as `result` does. @throws IdConflictError if the id belongs to another workflow */
  run(workflow: Workflow, options?: Omit<RunOptions, "transaction"> & WaitOptions): Promise<WorkflowState>;
  /**
   * Waits until a run has ended, in whichever process it runs, and returns its state. Undo steps end first.
   *
   * @throws ExecutionError if it failed or was cancelled; WaitTimeoutError, the signal's reason
   */
  result(id: string, options?: WaitOptions): Promise<WorkflowState>;
  /** Returns a run with all its steps, now or at an earlier version. An earlier version has no `owner`. */
  get(id: string, options?: { readonly version?: number } & WaitOptions): Promise<WorkflowState>;
  /** Explains why a run failed or what it waits for, step by step. @default at most 100 steps */
  explain(id: string, options?: { readonly limit?: number } & WaitOptions): Promise<RunExplanation>;
  /** Returns what each version of a run changed, and who did it. @default from version 1, at most 1_000 */
  history(
    id: string,
    options?: { readonly from?: number; readonly limit?: number } & WaitOptions,
  ): Promise<readonly RunChange[]>;
  /** Lists the runs that match a query, newest first. */
  list(query?: RunQuery, options?: WaitOptions): Promise<readonly RunSummary[]>;
  /** Stops steps from starting in a run, a branch or one step. Running attempts and timeouts continue. */
  pause(id: string, options?: PauseOptions & ChangeOptions): Promise<void>;
  /** Ends the `pause` with the same `step` or `branch`. Also starts a run that `create` made. */
  resume(id: string, options?: PauseOptions & ChangeOptions): Promise<void>;
  /**
   * Cancels a run or a branch; no retry, re-run or rollback brings it back. Clean-up steps still run, and a cancelled run
   * undoes its completed steps.
   *
   * Clean-up steps run only if the run had started. A second `cancel` aborts neither them nor undo steps: skip one that
   * hangs with `updateStep`.
   *
   * Cancelling a `branch` neither fails the run nor undoes its steps, but a child workflow in the branch undoes its
   * own.
   */
  cancel(id: string, options?: CancelOptions & ChangeOptions): Promise<void>;
  /**
   * Completes the step that waits for this signal, now or as soon as it waits. A second signal for that step is rejected,
   * and so is a value that breaks the signal's schema.
   *
   * @example
   * ```ts
   * const id = await workflows(node).start(sequential({ id: "approve", signal: "approval" }, "pay"));
   * await workflows(node).signal(id, "approval", { limit: 500 }, { by: "ada" });
   * ```
   */
  signal(id: string, name: string, value?: unknown, options?: SendSignalOptions): Promise<void>;
  /**
   * Sets the outcome of a step by hand. If the step is running, its attempt is aborted. If it had failed, the steps that
   * its failure stopped can run.
   */
  updateStep(id: string, stepId: string, update: StepUpdate & RestartOptions): Promise<void>;
  /**
   * Starts the failed undo step of a run again, with the same idempotency key, and then the undo steps after it.
   * `list({ waitsFor: "retryUndo" })` finds such runs.
   */
  retryUndo(id: string, options?: ChangeOptions): Promise<void>;
  /**
   * Runs some steps again and keeps the rest, also inside a child workflow that failed. Steps that were undone run again
   * with new idempotency keys. It is rejected while an undo is running or has failed, and without `force` for a run
   * that its durable actor no longer waits for. It is also rejected if a step whose undo is uncertain could get a new
   * key, unless `from` names that step.
   *
   * A signal that has arrived early is dropped if its step is reset.
   *
   * @example
   * ```ts
   * const change = { from: "render", variables: { theme: "dark" } };
   * const { reset, kept, version } = await workflows(node).rerun("report-7", { ...change, dryRun: true });
   * await workflows(node).rerun("report-7", { ...change, expectedVersion: version });
   * ```
   */
  rerun(id: string, options?: RerunOptions): Promise<RerunDifference>;
  /**
   * Makes a new, paused version with the steps, definition and variables of an earlier one. It reverses no effects.
   *
   * It is rejected if the run was cancelled, or if a step has been undone since that version.
   */
  rollback(id: string, version: number, options?: RestartOptions): Promise<void>;
  /** Deletes a run that has ended or never started, with its history and its children. Returns false if there is no such run. */
  delete(id: string, options?: WaitOptions): Promise<boolean>;
  /** Deletes the runs that are beyond a retention now, and returns their number. @default the orchestrator's retention */
  prune(retention?: Retention, options?: WaitOptions): Promise<number>;
  /**
   * Lets running attempts finish for `drainMs`, by default the node's `shutdownTimeoutMs`, and leaves the runs to other
   * orchestrators. Stopping the node does the same. Idempotent.
   *
   * A stopping node starts new steps only while a call handler or an actor's promise is still finishing, because that
   * code may need the run's result.
   */
  close(options?: WaitOptions): Promise<void>;
}
