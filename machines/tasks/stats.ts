/** The board in numbers. */
import type { Board, Worker } from "./board.js";
import type { Demand } from "./crew.js";
import type { TasksStats } from "./descriptions.js";
import { findObstacle } from "./obstacles.js";
import { type LoadRow, toLoad } from "./rows.js";
import { TASK_STATES, type TaskState } from "./task.js";

export function statsOf(board: Board): TasksStats {
  const tasks = Object.fromEntries(TASK_STATES.map((state) => [state, 0])) as Record<TaskState, number>;
  let oldestMs = board.nowMs;
  for (const [id] of board.entries("tasks")) {
    const { state, dueMs } = board.stand(id);
    tasks[state] += 1;
    if (state === "waiting" && dueMs < oldestMs) oldestMs = dueMs;
  }
  const workers = { workers: board.size("workers"), ...slotsOf(board) };
  return { tasks, unrunnable: countUnrunnable(board), longestWaitMs: board.nowMs - oldestMs, ...workers };
}

function slotsOf(board: Board): Pick<TasksStats, "slots" | "used"> {
  let [slots, used] = [0, 0];
  for (const [, worker] of board.entries("workers")) slots += (worker as Worker).slots;
  for (const [, load] of board.entries("loads")) used += toLoad(load as LoadRow).used;
  return { slots, used };
}

/** They wait for a worker that is not there. */
function countUnrunnable(board: Board): number {
  let count = 0;
  for (const [id, value] of board.entries("queues")) {
    if (findObstacle(board, value as Demand) !== null) count += board.size(`queue ${id}`);
  }
  return count;
}
