/** Counts tasks by their type, wherever they are: in memory, in the backlog, or among the records of ended tasks. */
import { matchingLanes } from "./backlog/lanes.js";
import type { Board } from "./board.js";
import { matching } from "./reading/filters.js";
import type { TaskState } from "./task.js";

export interface TypeCount {
  readonly type: string;
  readonly count: number;
}

const TYPES_MAX = 500;

/** Counts the tasks in a state, or in any. It looks at each of them that is in memory. */
export function countTypes(board: Board, state: TaskState | null): readonly TypeCount[] {
  const inMemory = Array.from(matching(board, { state }, false), (id) => ({ type: board.row(id)[0], count: 1 }));
  if (board.window === null) return sumByType(inMemory);
  const ended = board.loaded?.counts?.filter((each) => state === null || each.state === state) ?? [];
  return sumByType([...inMemory, ...ended, ...matchingLanes(board, { state })]);
}

/** Returns the most frequent types, those with the most tasks first. */
export function sumByType(parts: readonly TypeCount[]): readonly TypeCount[] {
  const sums = new Map<string, number>();
  for (const { type, count } of parts) sums.set(type, (sums.get(type) ?? 0) + count);
  return Array.from(sums, ([type, count]) => ({ type, count }))
    .filter(({ count }) => count > 0)
    .toSorted((one, other) => other.count - one.count)
    .slice(0, TYPES_MAX);
}
