/** What users do with workflows. */
import type { CancelOptions, PauseOptions, SignalOptions, StepUpdate } from "../../machines/workflows/control.js";
import type { Workflow, WorkflowDefinition, WorkflowName } from "../../machines/workflows/definition.js";
import type { Attribution, RunChange, RunSummary, Values } from "../../machines/workflows/records.js";
import type { RerunDifference } from "../../machines/workflows/rewind.js";
import type { RunExplanation, WorkflowState } from "../../machines/workflows/views.js";
import type { WaitOptions } from "../async/deadline.js";
import type { Executor } from "./execution/executor.js";
import type { RunOptions } from "./orchestration/options.js";
import type { Retention, RunQuery, UserWrite } from "./state/state-manager.js";

/** What every change of a run takes. `timeoutMs` and `signal` end the wait: the change may still be written. */
export interface ChangeOptions extends Attribution, WaitOptions {
  /** Refused unless the run is at this version. @default any */
  readonly expectedVersion?: number;
  /** Your own, in the same transaction: if one fails, the call rejects with its error and has done nothing. @default [] */
  readonly writes?: readonly UserWrite[];
}

export interface RerunOptions extends ChangeOptions {
  /** Steps that run again, besides those that are changed. @default those that failed the run */
  readonly from?: string | readonly string[];
  /** All that depends on them runs again, too. @default true */
  readonly downstream?: boolean;
  /** Replace those of the same names. Steps that name one by `variable()` count as changed. */
  readonly variables?: Values;
  /** Another `input` for some steps, by their ids. */
  readonly inputs?: Values;
  /** Another definition. Steps with the same id and definition keep what they have. */
  readonly workflow?: Workflow;
  /** Only tells what it would do. @default false */
  readonly dryRun?: boolean;
}

/**
 * What has resolved is written. Any process with the same state may do any of this to any run.
 *
 * All of it throws InvalidOptionError and UnsupportedPayloadError for bad input, StateManagerError, and OrchestrationError: `WORKFLOW_NOT_FOUND`,
 * or `WORKFLOW_REFUSED` for what the run's state does not allow.
 */
export interface Workflows extends AsyncDisposable {
  /** Runs the steps of this type in this process from now on, also those that were unrunnable. It replaces the one before. */
  register(type: string, executor: Executor): void;
  /** Keeps a definition under its name. The same one again gets the version that it has, another one the next. @throws DependencyError */
  define(
    definition: WorkflowDefinition & { readonly name: string },
    options?: WaitOptions,
  ): Promise<Required<WorkflowName>>;
  /** Validates a workflow and the options of a run as `create` does, but writes nothing. Returns the workflow as plain JSON. */
  check(workflow: Workflow, options?: RunOptions & WaitOptions): Promise<Workflow>;
  /** Creates a run that waits for `execute` or `resume`, and returns its id. @throws DependencyError */
  create(workflow: Workflow, options?: RunOptions & WaitOptions): Promise<string>;
  /** Starts a run that was created, and waits as `result` does. */
  execute(id: string, options?: WaitOptions): Promise<WorkflowState>;
  /** Creates a run that goes on in the background, and returns its id. @throws DependencyError */
  start(workflow: Workflow, options?: RunOptions & WaitOptions): Promise<string>;
  /** `start` and `result` in one. */
  run(workflow: Workflow, options?: RunOptions & WaitOptions): Promise<WorkflowState>;
  /**
   * Waits until a run has completed, wherever it runs. `timeoutMs` and `signal` end the wait, not the run.
   *
   * @throws ExecutionError if it failed or was cancelled; WaitTimeoutError, the signal's reason
   */
  result(id: string, options?: WaitOptions): Promise<WorkflowState>;
  /** A run with all its steps, now or at an earlier version (whose `owner` is not kept). */
  get(id: string, options?: { readonly version?: number } & WaitOptions): Promise<WorkflowState>;
  /** Why a run does not go on, step by step. @default at most 100 steps */
  explain(id: string, options?: { readonly limit?: number } & WaitOptions): Promise<RunExplanation>;
  /** What each version has changed, and who did what. @default from version 1, at most 1_000 */
  history(
    id: string,
    options?: { readonly from?: number; readonly limit?: number } & WaitOptions,
  ): Promise<readonly RunChange[]>;
  /** The latest first. */
  list(query?: RunQuery, options?: WaitOptions): Promise<readonly RunSummary[]>;
  /** Nothing begins any more in the run, a branch or a step. What runs goes on, and so do timeouts. */
  pause(id: string, options?: PauseOptions & ChangeOptions): Promise<void>;
  /** Takes back the `pause` with the same `step` or `branch`; starts a run that was only created. */
  resume(id: string, options?: PauseOptions & ChangeOptions): Promise<void>;
  /** Calls off a run or a branch, for good: no retry, re-run or rollback brings it back. */
  cancel(id: string, options?: CancelOptions & ChangeOptions): Promise<void>;
  /**
   * Completes the step that waits for this signal, now or when it is its turn. A second one is refused.
   *
   * @example
   * ```ts
   * const id = await workflows(node).start(sequential({ id: "approve", signal: "approval" }, "pay"));
   * await workflows(node).signal(id, "approval", { limit: 500 }, { by: "ada" });
   * ```
   */
  signal(id: string, name: string, value?: unknown, options?: SignalOptions & ChangeOptions): Promise<void>;
  /** Settles a step that has not ended, whose attempt is aborted, or one that has failed: then what did not run for that does. */
  updateStep(id: string, stepId: string, update: StepUpdate & ChangeOptions): Promise<void>;
  /**
   * Starts the failed undo step of a run again, with the same idempotency key, and then the undo steps after it.
   * `list({ waitsFor: "retryUndo" })` finds such runs.
   */
  retryUndo(id: string, options?: ChangeOptions): Promise<void>;
  /**
   * Runs some steps again and keeps the rest, also inside a child workflow that failed. Steps that were undone run again
   * with new idempotency keys. It is rejected while an undo is running or has failed.
   *
   * @example
   * ```ts
   * const change = { from: "render", variables: { theme: "dark" } };
   * const { reset, kept, version } = await workflows(node).rerun("report-7", { ...change, dryRun: true });
   * await workflows(node).rerun("report-7", { ...change, expectedVersion: version });
   * ```
   */
  rerun(id: string, options?: RerunOptions): Promise<RerunDifference>;
  /** Makes a new version with the steps, definition and variables of an earlier one, paused. It undoes nothing that steps have done. */
  rollback(id: string, version: number, options?: ChangeOptions): Promise<void>;
  /** Deletes a run that has ended or never started, with its history and its children. False if it was not there. */
  delete(id: string, options?: WaitOptions): Promise<boolean>;
  /** Deletes now what is beyond a retention, and returns how many runs. @default the orchestrator's */
  prune(retention?: Retention, options?: WaitOptions): Promise<number>;
  /** Lets attempts finish for `drainMs` and leaves its runs to others. The end of its node does that, too. Idempotent. */
  close(options?: WaitOptions): Promise<void>;
}
