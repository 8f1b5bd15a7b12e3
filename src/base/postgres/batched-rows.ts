/** Lets calls that arrive together share a statement, so that their number adds no round trips. */
import { GroupCommit } from "../async/group-commit.js";

const ROWS_MAX = 500;

/** Returns a function for one item. `run` returns an outcome for each item. No batch waits for another. */
export function batched<Item, Outcome>(
  run: (items: readonly Item[]) => Promise<readonly Outcome[]>,
): (item: Item) => Promise<Outcome> {
  const group = new GroupCommit({ lanes: Infinity, shareOf: () => 1 / ROWS_MAX, write: run });
  return (item) => group.add(item);
}

/**
 * Returns SQL for a table `given` of `count` rows of parameters, numbered by `place`. `types` maps the other columns to
 * their types. Unlike an array, such a list passes through every ORM, and the planner knows its length.
 */
export function givenRows(count: number, types: Readonly<Record<string, string>>): string {
  const casts = Object.values(types);
  const rows = Array.from({ length: count }, (_, place) => {
    const cells = casts.map((type, column) => `$${place * casts.length + column + 1}::${type}`);
    return `(${place}, ${cells.join(", ")})`;
  });
  return `(values ${rows.join(", ")}) given (place, ${Object.keys(types).join(", ")})`;
}
