/**
 * The formats in which runs and definitions are stored. A process leaves alone what has a later format than it reads.
 *
 * A definition with fields that format 1 lacks, such as `sleep` or `undo`, is _sealed_: it is stored with an extra first
 * step that names its format and depends on itself. Call `seal` before storing and `unseal` after loading; `Run` does
 * both for plans. `define` compares sealed definitions, so one that was sealed differently would conflict with its
 * stored self.
 *
 * Format 3 differs from 2 only in runs: it has an undo step for a failed child.
 *
 * Format 4 also differs only in runs: an actor holds the run.
 *
 * Format 5 has dates, bytes or bigints (see `typed-values.ts`). A run gets it with its first such value, and keeps it,
 * because its history does.
 *
 * Format 6 differs only in runs: a re-run with `keepKeys` has reset a `workflow` step.
 */
import type { StepDefinition, Workflow, WorkflowDefinition } from "./definition.js";
import { graphOf, type Vertex } from "./graph.js";
import type { Plan, RunChange } from "./records.js";
import { countsElements } from "./trigger-rules.js";
import { decodeRecord, encodeRecord, hasTypedValues } from "./typed-values.js";

export const FORMAT = 2;
export const CHILD_UNDO_FORMAT = 3;
export const HELD_FORMAT = 4;
export const TYPED_FORMAT = 5;
export const KEPT_KEYS_FORMAT = 6;
export const NEWEST_FORMAT = 6;

const MARKER_PREFIX = "[format ";
const markerId = (format: number): string => `${MARKER_PREFIX}${format}]`;

/** The format under which a definition is filed. Format 5 is filed under 2, where stored definitions have it. */
export function formatOf(definition: WorkflowDefinition): 1 | 2 {
  return hasNewFields(definition) || hasTypedValues(definition) ? FORMAT : 1;
}

/** Returns the form in which a definition is stored. A definition that format 1 can express is unchanged. */
export function seal<Definition extends WorkflowDefinition>(definition: Definition): Definition {
  if (hasTypedValues(definition)) return encodeRecord(marked(definition, TYPED_FORMAT));
  return hasNewFields(definition) ? marked(definition, FORMAT) : definition;
}

/** Reverses `seal`. @throws Error if a later release stored the definition in a format that this one cannot read */
export function unseal<Definition extends WorkflowDefinition>(stored: Definition): Definition {
  const id = stored.steps[0]?.id ?? "";
  if (!id.startsWith(MARKER_PREFIX)) return stored;
  if (
    [FORMAT, CHILD_UNDO_FORMAT, HELD_FORMAT, TYPED_FORMAT, KEPT_KEYS_FORMAT].some((format) => id === markerId(format))
  ) {
    const decoded = decodeRecord(stored);
    return { ...decoded, steps: decoded.steps.slice(1) };
  }
  const message = `the workflow is stored in ${id.slice(1, -1)}, but this process reads up to ${NEWEST_FORMAT}; upgrade it`;
  throw Object.assign(new Error(message), { code: "WORKFLOW_TOO_NEW" });
}

export function sealPlan(plan: Plan): Plan {
  if (plan.format === undefined) return plan;
  const definition = marked(plan.definition, plan.format);
  if (plan.format < TYPED_FORMAT) return { ...plan, definition };
  return encodeRecord({ ...plan, definition: encodeRecord(definition) });
}

export function unsealPlan(stored: Plan): Plan {
  const definition = unseal(stored.definition);
  return definition === stored.definition ? stored : { ...decodeRecord(stored), definition };
}

/** Returns a stored change as users see it. */
export function unsealChange(stored: RunChange): RunChange {
  const plan = stored.plan && unsealPlan(stored.plan);
  return { ...stored, steps: stored.steps.map(decodeRecord), ...(plan && { plan }) };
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
