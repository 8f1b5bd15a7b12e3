/**
 * Describes a run for the queue of runs without an owner, so that an orchestrator can choose the next run without
 * loading any. The rank gives the order. The demands name what the run competes for, besides a slot.
 */
import { kindOf, type StepDefinition, type Workflow } from "./definition.js";
import { hasEnded } from "./lifecycles.js";
import type { Ancestry, QueueEntry } from "./records.js";
import type { Run } from "./run.js";
import type { Step } from "./step.js";

/** The demand of a run that is part of a large fan-out, or retries a step. Both could keep newer runs out for long. */
export const FAN_OUT = "fan-out";
/** The demand of a run whose workers are not known. */
export const ANY_WORKER = "any-worker";
/** Replaces the workers of a run that is being undone, so that it competes only with other undos. */
const UNDO = "undo";

/** A fan-out with more child runs than this is large. */
const SMALL_FAN_OUT_MAX = 16;
const WORKER_DEMANDS_MAX = 32;

export function queueEntryOf(run: Run): QueueEntry {
  const steps = [...run.steps.byId.values()];
  const hasBegun = run.summary.parent !== null || steps.some((step) => !step.isGroup && isTouched(step));
  const children = steps.reduce((sum, step) => sum + unexpandedChildrenOf(run, step), run.steps.children);
  const { createdMs, width } = ancestryBelow(run, children);
  const demands = isUndoing(run) ? [UNDO] : workersAhead(steps);
  const isRetrying = steps.some(({ record }) => record.status === "retrying");
  if (width > SMALL_FAN_OUT_MAX || isRetrying) demands.push(FAN_OUT);
  // A burst creates many runs in one millisecond, and those that have begun go first.
  return { rankMs: hasBegun ? createdMs - 1 : createdMs, demands };
}

/** Returns the ancestry of the run's children. */
export function ancestryBelow({ summary, steps }: Run, children: number = steps.children): Ancestry {
  const { createdMs, width } = summary.ancestry ?? { createdMs: summary.createdMs, width: 1 };
  return { createdMs, width: width * Math.max(1, children) };
}

/** Returns the demands with which another run would join the queue in which these steps of the run wait. */
export function rivalDemands(run: Run, waiting: readonly StepDefinition[]): readonly string[] {
  const demands = new Set([ANY_WORKER, ...waiting.flatMap(workersOf)]);
  if (isUndoing(run)) demands.add(UNDO);
  return [...demands].toSorted();
}

function isTouched({ record }: Step): boolean {
  return record.status !== "pending" || record.startedMs !== undefined;
}

function isUndoing({ status, steps }: Run): boolean {
  return status === "cancelling" || steps.undoStatus === "running";
}

/** Counts the children of a mapped step that has not started, if its list is already known. */
function unexpandedChildrenOf(run: Run, step: Step): number {
  if (step.vertex.kind !== "workflow" || !step.isGroup || step.record.status !== "pending") return 0;
  const elements = run.fill(step, step.definition.map?.over);
  return Array.isArray(elements) ? elements.length : 0;
}

/** A child that has started has its own entry. */
function isDelegated({ vertex, record }: Step): boolean {
  return vertex.kind === "workflow" && record.status === "running";
}

function workersAhead(steps: readonly Step[]): string[] {
  const open = steps.filter((step) => step.isDetached && !hasEnded(step.record) && !isDelegated(step));
  const definitions = new Set(open.map(({ definition }) => definition));
  const demands = new Set([...definitions].flatMap(workersOf));
  return demands.size > WORKER_DEMANDS_MAX ? [ANY_WORKER] : [...demands];
}

/** Two tasks count as needing the same worker if they share their type or a capability. */
function workersOf(step: StepDefinition): readonly string[] {
  if (step.workflow !== undefined) return inlineStepsOf(step.workflow)?.flatMap(workersOf) ?? [ANY_WORKER];
  if (kindOf(step) !== "task") return [];
  const capabilities = capabilitiesOf(step);
  const values = capabilities.filter((capability) => capability.includes("=")).toSorted();
  return [[`type:${step.type ?? step.id}`, ...values].join(), ...capabilities];
}

/** A worker has one value for a label, so tasks for two regions, for example, need different workers. */
function capabilitiesOf({ needs = [] }: StepDefinition): readonly string[] {
  if (Array.isArray(needs)) return needs.map((label) => `needs:${JSON.stringify(label)}`);
  return Object.entries(needs).map(([label, need]) => {
    const value = typeof need === "string" ? `=${JSON.stringify(need)}` : "";
    return `needs:${JSON.stringify(label)}${value}`;
  });
}

/** Undefined for a workflow that is given by its name. */
function inlineStepsOf(workflow: Workflow): readonly StepDefinition[] | undefined {
  if (typeof workflow === "string") return undefined;
  if (Array.isArray(workflow)) return workflow as readonly StepDefinition[];
  return "steps" in workflow ? workflow.steps : undefined;
}
