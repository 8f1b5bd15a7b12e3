/** A workflow as users declare it: JSON, so that each run keeps the very definition by which it began. */
import type { Needs } from "../tasks/limits/fitting.js";
import type { Reference } from "./references.js";
import type { RetryPolicy } from "./retry.js";
import type { TriggerRule } from "./trigger-rules.js";

export interface WorkflowDefinition {
  /** The name by which runs are listed, and by which a stored definition is started. @default "workflow" */
  readonly name?: string;
  /** A version that is defined never changes. @default `define` counts from 1 */
  readonly version?: number;
  /** The workflow's steps, whose dependencies decide the order in which they run. */
  readonly steps: readonly StepDefinition[];
  /** Steps of one run that run at a time; those that wait for a signal or a retry do not count. @default that of the orchestrator, 10 */
  readonly maxParallel?: number;
  /**
   * The run's `output`: an object with `resultOf()` and `variable()` anywhere in it, or a reference to an object.
   *
   * @default the results of the steps that no other step depends on, by id
   */
  readonly output?: Reference | Readonly<Record<string, unknown>>;
}

/** A workflow that was defined. */
export interface WorkflowName {
  /** The name under which `define` stored the workflow. */
  readonly name: string;
  /** The version of the definition to run. @default the highest that a running process has defined */
  readonly version?: number;
}

/** A definition, its steps alone, or the name of one that was defined. */
export type Workflow = WorkflowDefinition | readonly StepDefinition[] | WorkflowName | string;

/** A step runs in the orchestrator's own process, unless it has one of `node`, `needs`, `signal`, `firstOf`, `sleep` and `workflow`. */
export interface StepDefinition {
  /** The step's id, unique in its workflow: 1 to 200 characters, without `[` and `]`. */
  readonly id: string;
  /** Selects the executor. @default the id */
  readonly type?: string;
  /**
   * The steps that must end before this one, besides those whose results `input` and `map` refer to.
   *
   * If each step of a large group depends on all steps of another, the definition becomes large. Put one step between
   * the groups, or use `map`.
   *
   * @default []
   */
  readonly dependencies?: readonly string[];
  /** The step's input: data that may contain `variable()`, `resultOf()` and `item()`. @default nothing; the element in a mapped step */
  readonly input?: unknown;
  /** Runs the step as a call to the node at this path; see `serveSteps`. */
  readonly node?: string;
  /** Runs the step as a task, on a worker with these capabilities (`[]` for any); see `workSteps`. */
  readonly needs?: Needs | readonly string[];
  /** Waits for the signal of this name. Its value is the step's result. Only one step may wait for each name. */
  readonly signal?: string;
  /**
   * Waits for the first of these signals, or until `timeoutMs` has passed, and completes either way. Its result is
   * `{ signal, value }`, where `signal` is the name of the signal or `"timeout"`. Later steps branch on it with `when`.
   */
  readonly firstOf?: readonly string[];
  /**
   * Waits for this many milliseconds, or until this time: a `Date`, or a string such as `2030-01-31T12:00:00Z`. A
   * reference may give the number or the string. A sleeping step needs no process and survives restarts.
   *
   * A sleep until a time in the past ends at once.
   */
  readonly sleep?: number | string | Date | Reference;
  /**
   * Runs a child workflow with `input` as its variables. The step's result is the child's output.
   *
   * An array or a primitive input becomes `{ input }`. A name's version is chosen when the parent run is created.
   * Aborting the step cancels the child, but pausing the parent does not pause it. The step is not retried if the child
   * was cancelled, or has failed after one of its branches or tasks was cancelled.
   */
  readonly workflow?: Workflow;
  /**
   * Runs the step once for each element of a list. The step's result is the list of their results.
   *
   * Each element is a step of its own, which you can pause, re-run or update. One without a result is `null` in the
   * list.
   */
  readonly map?: StepMap;
  /** How the step's dependencies must have ended for it to run. @default "all_success" */
  readonly trigger?: TriggerRule;
  /**
   * Skips the step unless each named `firstOf` step ended with this signal, or one of these: `{ decision: "approved" }`.
   * The named steps become dependencies.
   */
  readonly when?: Readonly<Record<string, string | readonly string[]>>;
  /**
   * How to undo the completed step if the run fails or is cancelled: an executor type, or a whole definition.
   *
   * @default nothing; a `workflow` step has its child undo its own steps, unless this is `false`
   */
  readonly undo?: string | false | UndoDefinition;
  /**
   * Makes this a clean-up step. If its run or branch is cancelled, the step runs regardless of `trigger` and `when`,
   * once its dependencies and the cancelled attempts have ended. @default false
   */
  readonly runOnCancel?: boolean;
  /**
   * Among the ready steps, the highest priority starts first, and then the step with the longest remaining path.
   * @default 0
   */
  readonly priority?: number;
  /** The step's expected duration in milliseconds, from which the longest remaining path is computed. @default 1 */
  readonly estimateMs?: number;
  /** How often a failing step is attempted, and the delays between the attempts. @default one attempt */
  readonly retry?: RetryPolicy;
  /**
   * How long one attempt, or the wait for a signal, may take, in milliseconds.
   *
   * It counts from the executor's start, without time in a queue. A task or child workflow that ends in time does not
   * time out, even if its result is seen later. A signal after the timeout is rejected.
   *
   * @default without limit
   */
  readonly timeoutMs?: number;
  /**
   * How long all attempts and the delays between them may take, in milliseconds.
   *
   * It counts from when the orchestrator first sends the step.
   *
   * @default without limit
   */
  readonly totalTimeoutMs?: number;
  /** With `true`, a failure is only a warning, and the run goes on as if the step had succeeded. @default false */
  readonly allowFailure?: boolean | FailurePolicy;
  /** The target agent in the step's handoff message. @default `node`, or the type */
  readonly agentId?: string;
  /** The task description in the step's handoff message. @default the id */
  readonly description?: string;
}

/** The step that undoes a completed step. It runs where that step ran, unless it has its own `node` or `needs`. */
export interface UndoDefinition extends Pick<StepDefinition, "node" | "needs" | "timeoutMs" | "totalTimeoutMs"> {
  /** Selects the executor. */
  readonly type: string;
  /** Data with references. In a mapped step, `resultOf()` of that step is one element's result. @default the undone step's result */
  readonly input?: unknown;
  /** How often a failing undo step is attempted, and the delays between the attempts. @default { maxAttempts: 5 } */
  readonly retry?: RetryPolicy;
}

export interface StepMap {
  /** The list, or where it is found. */
  readonly over: Reference | readonly unknown[];
  /** Names each step `id[name]` by this property of its element; `true` for the element itself. @default its index */
  readonly nameBy?: string | true;
  /**
   * With `over: resultOf(anotherMappedStep)`: `breadth` waits for all elements there; with `depth` each element goes on as soon as it
   * can, under the same name, and before further ones begin. @default "breadth"
   */
  readonly order?: "breadth" | "depth";
  /** Elements that run at a time. @default as many as the run allows */
  readonly maxParallel?: number;
}

/** What a failure means for the run, and apart from that, for the steps after it. */
export interface FailurePolicy {
  /** `error` fails the run at its end, `warning` is listed in its `warnings`, `info` shows at the step alone. @default "warning" */
  readonly severity?: "info" | "warning" | "error";
  /**
   * Whether the triggers of later steps treat the failed step as succeeded (`continue`), skipped (`skip`) or failed
   * (`fail`). @default "continue"
   */
  readonly downstream?: "continue" | "skip" | "fail";
}

export type StepKind = "local" | "node" | "task" | "signal" | "sleep" | "workflow";

export function kindOf(step: StepDefinition): StepKind {
  if (step.node !== undefined) return "node";
  if (step.needs !== undefined) return "task";
  if (step.signal !== undefined || step.firstOf !== undefined) return "signal";
  if (step.sleep !== undefined) return "sleep";
  return step.workflow === undefined ? "local" : "workflow";
}

/** The names of the signals that a step accepts. */
export function signalsOf({ signal, firstOf }: StepDefinition): readonly string[] {
  return firstOf ?? (signal === undefined ? [] : [signal]);
}

export function failurePolicyOf({ allowFailure = false }: StepDefinition): Required<FailurePolicy> {
  if (allowFailure === false) return { severity: "error", downstream: "fail" };
  return { severity: "warning", downstream: "continue", ...(allowFailure !== true && allowFailure) };
}
