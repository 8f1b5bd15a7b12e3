/**
 * Remembers the paths that walks have taken, so that a later walk learns only from what is new.
 *
 * A real node cannot be copied, so each run takes its path from the start, and most steps of a large machine's test are
 * such repeats. They still run with the user's check. But to find out where they lead costs as much as the step itself.
 */
import type { Vertex } from "./learned-graph.js";

/** Where a run is in both graphs. */
export interface Place {
  readonly situation: Vertex;
  readonly exact: Vertex;
}

/** The end of a path that a walk has taken. */
export interface KnownPath extends Place {
  /** The line of its last step, with the states after it. */
  readonly text: string;
  /** Its continuations, by the id of the step. */
  readonly next: Map<string, KnownPath>;
}

/** Notes the step that has led from `before` to `place`, and returns the longer path. */
export function extended(before: KnownPath, id: string, text: string, place: Place): KnownPath {
  const known = before.next.get(id);
  if (known?.exact === place.exact && known.text === text) return known;
  const path = { ...place, text, next: new Map() };
  before.next.set(id, path);
  return path;
}
