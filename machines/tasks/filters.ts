/** Finds the tasks that match a filter, for lists and bulk operations. */
import type { Board } from "./board.js";
import type { TaskFilter } from "./requests.js";
import type { TaskState } from "./task.js";

export function matches(board: Board, id: string, { state, taskType, capability }: TaskFilter): boolean {
  return (
    (taskType === undefined || board.row(id)[0] === taskType) &&
    (state === null || board.stand(id).state === state) &&
    (capability === undefined || Object.hasOwn(board.task(id).needs, capability))
  );
}

/** The ids of matching tasks, oldest first unless `isNewestFirst`. */
export function* matching(board: Board, filter: TaskFilter, isNewestFirst: boolean): Iterable<string> {
  const ids = candidates(board, filter.state);
  for (const id of isNewestFirst ? Array.from(ids).toReversed() : ids) if (matches(board, id, filter)) yield id;
}

function* candidates(board: Board, state: TaskState | null): Iterable<string> {
  if (state === null || state === "dead")
    for (const [id] of board.dead.entries()) if (board.archived(id) !== undefined) yield id;
  for (const [id] of board.entries(tableWith(state))) yield id;
}

/** The smallest table that has all tasks in this state. */
function tableWith(state: TaskState | null): string {
  if (state === null || state === "waiting" || state === "delayed") return "tasks";
  return state === "running" || state === "limited" ? "stands" : "ends";
}
