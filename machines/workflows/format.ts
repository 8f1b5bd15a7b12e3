/**
 * Keeps older releases away from runs and definitions that they would misread.
 *
 * Format 1 readers ignore fields that they do not know, so they would run a `sleep` step as an executor and forget an
 * `undo`. A format 2 definition is therefore stored with an extra first step that depends on itself. A format 1 reader
 * cannot build its graph, fails to load the run, and writes nothing. Call `seal` before storing and `unseal` after
 * loading; `Run` does both for plans.
 *
 * Format 3 differs only in runs: it has an undo step for a failed child that a format 2 reader would take for the undo
 * of the parent's step, or would direct at another child.
 *
 * Format 4 also differs only in runs: an actor holds the run, and an earlier reader would drop the hold.
 */
import type { StepDefinition, Workflow, WorkflowDefinition } from "./definition.js";
import { graphOf, type Vertex } from "./graph.js";
import type { Plan } from "./records.js";
import { countsElements } from "./trigger-rules.js";

export const FORMAT = 2;
export const CHILD_UNDO_FORMAT = 3;
export const HELD_FORMAT = 4;

const MARKER_PREFIX = "[format ";
const markerId = (format: number): string => `${MARKER_PREFIX}${format}]`;

/** The oldest format that can express a definition and its inline children. */
export function formatOf(definition: WorkflowDefinition): 1 | 2 {
  return hasNewFields(definition) ? FORMAT : 1;
}

/** Returns the form in which a definition is stored. A definition that format 1 can express is unchanged. */
export function seal<Definition extends WorkflowDefinition>(definition: Definition): Definition {
  return hasNewFields(definition) ? marked(definition, FORMAT) : definition;
}

/** Reverses `seal`. @throws Error if a later release stored the definition in a format that this one cannot read */
export function unseal<Definition extends WorkflowDefinition>(stored: Definition): Definition {
  const id = stored.steps[0]?.id ?? "";
  if (!id.startsWith(MARKER_PREFIX)) return stored;
  if ([FORMAT, CHILD_UNDO_FORMAT, HELD_FORMAT].some((format) => id === markerId(format)))
    return { ...stored, steps: stored.steps.slice(1) };
  const message = `the workflow is stored in ${id.slice(1, -1)}, but this process reads up to ${HELD_FORMAT}; upgrade it`;
  throw Object.assign(new Error(message), { code: "WORKFLOW_TOO_NEW" });
}

export function sealPlan(plan: Plan): Plan {
  return plan.format === undefined ? plan : { ...plan, definition: marked(plan.definition, plan.format) };
}

export function unsealPlan(stored: Plan): Plan {
  const definition = unseal(stored.definition);
  return definition === stored.definition ? stored : { ...stored, definition };
}

/**
 * Sets the format and the trigger rules of a new plan. `before` is the plan that it replaces in a re-run: a run whose
 * trigger rules count a mapped step as one dependency keeps doing so.
 */
export function withFormat(plan: Plan, before?: Plan): Plan {
  const keepsRules = before !== undefined && hasRuleOverElements(before.definition);
  if (!keepsRules && hasRuleOverElements(plan.definition)) return { ...plan, format: FORMAT, countsElements: true };
  return plan.format === undefined && hasNewFields(plan.definition) ? { ...plan, format: FORMAT } : plan;
}

function marked<Definition extends WorkflowDefinition>(definition: Definition, format: number): Definition {
  const marker: StepDefinition = { id: markerId(format), dependencies: [markerId(format)] };
  return { ...definition, steps: [marker, ...definition.steps] };
}

function hasNewFields({ steps, output }: WorkflowDefinition): boolean {
  return (
    output !== undefined ||
    steps.some(
      (step) =>
        (step.sleep ?? step.firstOf ?? step.when ?? step.undo ?? step.runOnCancel) !== undefined ||
        (step.workflow !== undefined && childHasNewFields(step.workflow)),
    )
  );
}

function childHasNewFields(child: Workflow): boolean {
  if (typeof child === "string") return false;
  if (Array.isArray(child)) return hasNewFields({ steps: child });
  return "steps" in child && hasNewFields(child);
}

function hasRuleOverElements(definition: WorkflowDefinition): boolean {
  if (!definition.steps.some(({ trigger }) => countsElements(trigger))) return false;
  return (graphOf(definition) as readonly Vertex[]).some(
    ({ definition: { map }, successors }) =>
      map !== undefined && successors.some((next) => countsElements(next.definition.trigger)),
  );
}
