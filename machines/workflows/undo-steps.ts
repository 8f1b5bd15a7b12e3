/** Derives the step that undoes a completed step from that step's `undo`. */
import { kindOf, type StepDefinition, type UndoDefinition } from "./definition.js";
import type { Vertex } from "./graph.js";
import { resultOf } from "./references.js";

/** Definitions cannot use brackets in an id, so an undo step never collides with a declared step. */
export const UNDO_SUFFIX = "[undo]";

const DEFAULT_RETRY = { maxAttempts: 5 };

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
