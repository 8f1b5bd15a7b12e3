/** A workflow as users declare it: JSON, so that each run keeps the very definition by which it began. */
import type { Needs } from "../tasks/fitting.js";
import type { Reference } from "./references.js";
import type { RetryPolicy } from "./retry.js";
import type { TriggerRule } from "./trigger-rules.js";

export interface WorkflowDefinition {
  /** By which runs are listed, and a definition is found once it is defined. @default "workflow" */
  readonly name?: string;
  /** A version that is defined never changes. @default `define` counts from 1 */
  readonly version?: number;
  readonly steps: readonly StepDefinition[];
  /** Steps of one run that run at a time; those that wait for a signal or a retry do not count. @default the orchestrator's, 10 */
  readonly maxParallel?: number;
}

/** A workflow that was defined. */
export interface WorkflowName {
  readonly name: string;
  /** @default the highest when the run is created */
  readonly version?: number;
}

/** A definition, its steps alone, or the name of one that was defined. */
export type Workflow = WorkflowDefinition | readonly StepDefinition[] | WorkflowName | string;

/** An executor of the orchestrator runs it, unless it has one of `node`, `needs`, `signal` and `workflow`. */
export interface StepDefinition {
  /** Unique in its workflow: 1 to 200 characters, without `[` and `]`. */
  readonly id: string;
  /** Selects the executor. @default the id */
  readonly type?: string;
  /** Steps that come before it, besides those whose results `input` and `map` name. @default [] */
  readonly dependencies?: readonly string[];
  /** JSON, with `variable()`, `resultOf()` and `item()` anywhere in it. @default nothing; the element in a mapped step */
  readonly input?: unknown;
  /** Runs as a call to the node at this path, see `serveSteps`. */
  readonly node?: string;
  /** Runs as a task, by a worker that has these capabilities (`[]` for any), see `workSteps`. */
  readonly needs?: Needs | readonly string[];
  /** Waits for the signal of this name, whose value is its result. No other step of the workflow has that name. */
  readonly signal?: string;
  /** Runs a child workflow with `input` as variables; its result has the results of the child's last steps, by id. */
  readonly workflow?: Workflow;
  /** Runs once for each element of a list; its result is the list of the results. */
  readonly map?: StepMap;
  /** How its dependencies must have ended. @default "all_success" */
  readonly trigger?: TriggerRule;
  /** Of the steps that are ready the greatest goes first; among equals the one with the longest way to the end. @default 0 */
  readonly priority?: number;
  /** About how long it takes, milliseconds: measures the way to the end. @default 1 */
  readonly estimateMs?: number;
  /** @default one attempt */
  readonly retry?: RetryPolicy;
  /** How long one attempt, or the wait for a signal, may take, milliseconds. @default without limit */
  readonly timeoutMs?: number;
  /** How long all attempts and the delays between them may take, milliseconds. @default without limit */
  readonly totalTimeoutMs?: number;
  /** `true` is a warning, after which the run goes on as if the step had succeeded. @default false */
  readonly allowFailure?: boolean | FailurePolicy;
  /** Who is meant to do it: the target of its handoff. @default `node`, or the type */
  readonly agentId?: string;
  /** For people and agents: the task description of its handoff. @default the id */
  readonly description?: string;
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
  /** Trigger rules take the step for one that succeeded, was skipped, or failed. @default "continue" */
  readonly downstream?: "continue" | "skip" | "fail";
}

export type StepKind = "local" | "node" | "task" | "signal" | "workflow";

export function kindOf(step: StepDefinition): StepKind {
  if (step.node !== undefined) return "node";
  if (step.needs !== undefined) return "task";
  if (step.signal !== undefined) return "signal";
  return step.workflow === undefined ? "local" : "workflow";
}

export function failurePolicyOf({ allowFailure = false }: StepDefinition): Required<FailurePolicy> {
  if (allowFailure === false) return { severity: "error", downstream: "fail" };
  return { severity: "warning", downstream: "continue", ...(allowFailure !== true && allowFailure) };
}
