/** Finds the tasks that match a filter, for lists and bulk operations. */
import type { Board } from "../board.js";
import { matchesNeeds } from "../links/site-filter.js";
import { isGivenUp } from "../owners.js";
import type { TaskFilter } from "../requests.js";
import type { TaskState } from "../task.js";

export function matches(board: Board, id: string, filter: TaskFilter): boolean {
  const { state, taskType, capability, site, omitsGivenUp } = filter;
  return (
    (taskType === undefined || board.row(id)[0] === taskType) &&
    (state === null || board.stand(id).state === state) &&
    ((capability ?? site) === undefined || matchesNeeds(board.task(id).needs, filter)) &&
    (omitsGivenUp !== true || !isGivenUp(board, id))
  );
}

/** The ids of matching tasks, oldest first unless `isNewestFirst`. It begins at the task `start`, if the board has it. */
export function* matching(
  board: Board,
  filter: TaskFilter,
  isNewestFirst: boolean,
  start: string | null = null,
): Iterable<string> {
  const { state } = filter;
  const oldestFirst = state === null || state === "dead" ? ["dead", tableWith(state)] : [tableWith(state)];
  const tables = isNewestFirst ? oldestFirst.toReversed() : oldestFirst;
  const first = start === null ? -1 : tables.findIndex((table) => isIn(board, table, start));
  for (const [place, table] of tables.entries()) {
    if (place < first) continue;
    for (const id of board.table(table).keysFrom(place === first ? start : null, isNewestFirst))
      if ((table !== "dead" || isIn(board, table, id)) && matches(board, id, filter)) yield id;
  }
}

function isIn(board: Board, table: string, id: string): boolean {
  return (table === "dead" ? board.archived(id) : board.get(table, id)) !== undefined;
}

/** The smallest table that has all tasks in this state. */
function tableWith(state: TaskState | null): string {
  if (state === null || state === "waiting" || state === "delayed") return "tasks";
  return state === "running" || state === "limited" ? "stands" : "ends";
}
