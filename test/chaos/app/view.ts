/** Compares the view `tasks` with what the API says of each task. */
import { isDeepStrictEqual } from "node:util";
import { queryOnce } from "../../support/postgres-replica.js";
import type { StoredTask } from "./records.js";

interface ViewRow {
  readonly id: string;
  readonly state: string;
  readonly attempts: number;
  readonly result: unknown;
}

export function readView(connectionString: string): Promise<ViewRow[]> {
  return queryOnce<ViewRow>({ connectionString }, "select id, state, attempts, result from fractal_tree.tasks");
}

/** `tasks` has the API's answers for the view's ids, and for all that were created. */
export function viewDifferences(view: readonly ViewRow[], tasks: Readonly<Record<string, StoredTask>>): string[] {
  const differences: string[] = [];
  const shown = new Set<string>();
  for (const { id, state, attempts, result } of view) {
    const task = tasks[id];
    const isSame = task?.state === state && task.attempts === attempts && isDeepStrictEqual(task.value ?? null, result);
    if (shown.has(id)) differences.push(`${id} is twice in the view`);
    else if (!isSame)
      differences.push(
        `${id} is ${JSON.stringify({ state, attempts, result })} in the view, and ${JSON.stringify(task)} in the API`,
      );
    shown.add(id);
  }
  for (const id of Object.keys(tasks)) if (!shown.has(id)) differences.push(`${id} is missing in the view`);
  return differences;
}
