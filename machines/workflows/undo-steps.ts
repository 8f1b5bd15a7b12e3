/** Derives the step that undoes a completed step from that step's `undo`. */
import { kindOf, type StepDefinition, type UndoDefinition, type Workflow } from "./definition.js";
import type { Vertex } from "./graph.js";
import type { FailedChild, StepRecord } from "./records.js";
import { resultOf } from "./references.js";
import { type StepError, stepError } from "./retry.js";

/** Definitions cannot use brackets in an id, so an undo step never collides with a declared step. */
export const UNDO_SUFFIX = "[undo]";

const DEFAULT_RETRY = { maxAttempts: 5 };

/** Whether the step's retry policy is the user's. */
export function hasOwnRetry({ retry }: StepDefinition): boolean {
  return retry !== undefined && retry !== DEFAULT_RETRY;
}

/** Whether a run of this workflow may have steps to undo. A name does not tell, so it counts as one that may. */
export function mayUndo(workflow: Workflow): boolean {
  if (typeof workflow === "object" && "steps" in workflow) return mayUndo(workflow.steps);
  if (!Array.isArray(workflow)) return true;
  return (workflow as readonly StepDefinition[]).some(
    ({ undo = false, workflow: child }) => undo !== false || (child !== undefined && mayUndo(child)),
  );
}

/** The id of the step that continues the undo of a step's failed child. A step that was completed by hand may have its own undo too. */
export function childUndoIdOf({ id, completionOrder }: StepRecord): string {
  return `${id}${completionOrder === undefined ? "" : "[child]"}${UNDO_SUFFIX}`;
}

export function childUndoError({ id }: Pick<FailedChild, "id">): StepError {
  return stepError("CHILD_UNDO_FAILED", `an undo step of the child run ${id} has failed`);
}

/** `undoneId` is the id of the completed step: `definition.id`, or the id of one of its elements. */
export function undoVertexOf(definition: StepDefinition, undoneId: string): Vertex {
  const derived = undoDefinitionOf(definition);
  const type = derived.type ?? derived.id;
  return {
    definition: derived,
    kind: kindOf(derived),
    type,
    dependencies: [undoneId],
    successors: [],
    source: null,
    rank: 0,
  };
}

function undoDefinitionOf({ id, undo, node, needs, workflow }: StepDefinition): StepDefinition {
  // An undo that was skipped does not hold up the next one; an undo that failed does.
  const common = { id: id + UNDO_SUFFIX, trigger: "none_failed" } as const;
  if (undo === undefined) return { ...common, workflow: workflow ?? [] };
  const given = typeof undo === "string" ? { type: undo } : (undo as UndoDefinition);
  const hasOwnPlace = (given.node ?? given.needs) !== undefined;
  const place = hasOwnPlace ? {} : { ...(node !== undefined && { node }), ...(needs !== undefined && { needs }) };
  return { ...common, input: resultOf(id), retry: DEFAULT_RETRY, ...place, ...given };
}
