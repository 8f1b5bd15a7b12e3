/**
 * What a step keeps when a re-run or a rollback resets it, so that its effects are not repeated.
 *
 * WO1. A failure handler, such as a refund, keeps its idempotency key unless the work that it follows is done again.
 *      A step that also runs after a success, such as an `all_done` step, keeps that key for the next failure only.
 * WO2. A step whose child workflow failed resumes that child, unless its definition or a dependency is reset too.
 */
import { namesIn } from "./references.js";
import type { StepFields } from "./run.js";
import type { Step } from "./step.js";
import type { Steps } from "./steps.js";

export interface Reset {
  readonly steps: Steps;
  /** Every step that gets a new record. */
  readonly reset: ReadonlySet<Step>;
  /** Ids of the declared steps whose definition or variables differ. */
  readonly changed: readonly string[];
}

/** Returns a function that gives the fields which a reset step carries into its new record. */
export function carryOver({ steps, reset, changed }: Reset): (step: Step) => StepFields {
  const handlers = failureHandlersOf(steps);
  const isWorkReset = [...reset].some(
    (step) => step.record.status === "completed" && !handlers.has(step.group ?? step),
  );
  const verdicts = new Map<Step, boolean>();
  const hasSameWork = (declaredStep: Step): boolean => {
    if (!isWorkReset) return true;
    if (!verdicts.has(declaredStep))
      verdicts.set(declaredStep, !followsRepeatedWork(declaredStep, steps, handlers, reset));
    return verdicts.get(declaredStep) === true;
  };
  const touched = new Set([...reset].map((step) => step.group ?? step));
  const hasSameInput = ({ definition, group, lead, vertex }: Step): boolean =>
    !changed.includes(definition.id) &&
    (group === null || !reset.has(group)) &&
    (lead === null || !reset.has(lead)) &&
    declared(steps, vertex.dependencies).every((each) => each === lead?.group || !touched.has(each));
  return (step) => {
    const { status, error, firstToken, token, childToken = token, by } = step.record;
    const whole = step.group ?? step;
    const isKeeper = handlers.has(whole) && hasSameWork(whole); // WO1
    const failureToken = (step.followsFailure ? firstToken : undefined) ?? step.record.failureToken;
    const isResumable = status === "failed" ? error?.code === "CHILD_FAILED" : token === undefined;
    const hasChild = isResumable || (isKeeper && status === "completed" && by === undefined);
    const keepsChild = step.vertex.kind === "workflow" && hasChild && (isKeeper || hasSameInput(step)); // WO2
    return {
      firstToken: isKeeper ? firstToken : undefined,
      failureToken: failureToken !== undefined && !isKeeper && hasSameWork(whole) ? failureToken : undefined,
      childToken: keepsChild ? childToken : undefined,
    };
  };
}

/** Declared steps that run only after a failure: by their own trigger rule, or because they need such a step. */
export function failureHandlersOf(steps: Steps): ReadonlySet<Step> {
  const handlers = new Set<Step>();
  for (const step of steps.byId.values()) {
    const { trigger } = step.definition;
    if (step.group === null && (trigger === "one_failed" || trigger === "all_failed")) handlers.add(step);
  }
  for (const { successors } of handlers)
    for (const next of successors) if ((next.definition.trigger ?? "all_success") === "all_success") handlers.add(next);
  return handlers;
}

/** The work is the completed steps whose results the handler names or, if it names none, all completed steps before it. */
function followsRepeatedWork(
  handler: Step,
  steps: Steps,
  handlers: ReadonlySet<Step>,
  reset: ReadonlySet<Step>,
): boolean {
  const workAmong = (all: Iterable<Step>): readonly Step[] =>
    [...all]
      .filter((step) => !handlers.has(step))
      .flatMap((step) => step.mapping?.members ?? step)
      .filter(({ record }) => record.status === "completed");
  const named = workAmong(declared(steps, namesIn(handler.definition, "result")));
  const work = named.length > 0 ? named : workAmong(ancestorsOf(handler, steps));
  return work.length > 0 && work.every((step) => reset.has(step));
}

function ancestorsOf(step: Step, steps: Steps): ReadonlySet<Step> {
  const ancestors = new Set(declared(steps, step.vertex.dependencies));
  for (const { vertex } of ancestors) for (const each of declared(steps, vertex.dependencies)) ancestors.add(each);
  return ancestors;
}

function declared(steps: Steps, ids: readonly string[]): readonly Step[] {
  return ids.flatMap((id) => steps.byId.get(id) ?? []);
}
