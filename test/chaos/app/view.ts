/** Compares the view `tasks` with what the API says of each task. */
import { isDeepStrictEqual } from "node:util";
import { queryOnce } from "../../support/servers/postgres-replica.js";
import type { StoredTask } from "./records.js";

interface ViewRow {
  readonly id: string;
  readonly state: string;
  readonly attempts: number;
  readonly result: unknown;
}

/** The view and the API's answers, read one after the other. */
export interface Reading {
  readonly view: readonly ViewRow[];
  readonly tasks: Readonly<Record<string, StoredTask>>;
}

/** How far the view may be behind, in milliseconds. */
export const VIEW_LAG_MS = 2_000;

/** Returns the differences of the tasks that still differ in `readLater`, which reads these ids after the view's lag. */
export async function lastingDifferences(
  first: Reading,
  readLater: (ids: readonly string[]) => Promise<Reading>,
): Promise<string[]> {
  const ids = new Set(viewDifferences(first.view, first.tasks).map(([id]) => id));
  if (ids.size === 0) return [];
  const later = await readLater([...ids]);
  return viewDifferences(later.view, later.tasks).flatMap(([id, what]) => (ids.has(id) ? `${id} ${what}` : []));
}

export function readView(connectionString: string): Promise<ViewRow[]> {
  return queryOnce<ViewRow>({ connectionString }, "select id, state, attempts, result from fractal_tree.tasks");
}

/** `tasks` has the API's answers for the view's ids, and for all that were created. */
function viewDifferences(view: Reading["view"], tasks: Reading["tasks"]): [id: string, what: string][] {
  const differences: [string, string][] = [];
  const shown = new Set<string>();
  for (const { id, state, attempts, result } of view) {
    const task = tasks[id];
    const isSame = task?.state === state && task.attempts === attempts && isDeepStrictEqual(task.value ?? null, result);
    if (shown.has(id)) differences.push([id, "is twice in the view"]);
    else if (!isSame)
      differences.push([
        id,
        `is ${JSON.stringify({ state, attempts, result })} in the view, and ${JSON.stringify(task)} in the API`,
      ]);
    shown.add(id);
  }
  for (const id of Object.keys(tasks)) if (!shown.has(id)) differences.push([id, "is missing in the view"]);
  return differences;
}
