/** Rejects a site's own handler for a type in `up`. It would compete with the link, and head office would miss tasks. */
import { InvalidOptionError } from "../../base/errors.js";
import type { Crew } from "../worker/task-crew.js";

/**
 * Keeps the node's workers from these types, until the returned function is called.
 *
 * @throws InvalidOptionError if a worker has one of them already
 */
export function reserveForLink(crew: Crew, up: ReadonlySet<string>): () => void {
  const handled = [...crew.members.values()].flatMap(({ types = [] }) => types).find((type) => up.has(type));
  if (handled !== undefined)
    throw new InvalidOptionError("up", handled, "without the types that this site has a handler for");
  const check = (types: readonly string[]): void => {
    const linked = types.find((type) => up.has(type));
    if (linked !== undefined)
      throw new InvalidOptionError("handlers", linked, "without the types that linkTasks sends up to head office");
  };
  crew.typeChecks.add(check);
  return () => void crew.typeChecks.delete(check);
}
