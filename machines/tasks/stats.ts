/** The board in numbers. */
import type { Board, Worker } from "./board.js";
import { countersOf } from "./counters.js";
import type { Demand } from "./crew.js";
import type { TasksStats } from "./descriptions.js";
import { findObstacle } from "./obstacles.js";
import { type EndRow, type LoadRow, type Stand, type StandRow, toLoad, toStand } from "./rows.js";
import { TASK_STATES, type TaskState } from "./task.js";

export function statsOf(board: Board): TasksStats {
  const workers = { workers: board.size("workers"), ...slotsOf(board) };
  return {
    tasks: countStates(board),
    unrunnable: countUnrunnable(board),
    longestWaitMs: longestWaitMs(board),
    ...workers,
    ...countersOf(board),
  };
}

/** Tasks to which nothing has happened yet may be a hundred thousand, and are not looked at: they are in a queue, or else delayed. */
function countStates(board: Board): TasksStats["tasks"] {
  const tasks = Object.fromEntries(TASK_STATES.map((state) => [state, 0])) as Record<TaskState, number>;
  for (const [, row] of board.entries("stands")) tasks[toStand(row as StandRow).state] += 1;
  for (const [, row] of board.entries("ends")) tasks[toStand((row as EndRow)[0]).state] += 1;
  tasks.waiting = 0;
  for (const [id] of board.entries("queues")) tasks.waiting += board.size(`queue ${id}`);
  tasks.delayed += board.size("tasks") - Object.values(tasks).reduce((sum, count) => sum + count);
  for (const [id] of board.dead.entries()) tasks.dead += Number(board.archived(id) !== undefined);
  return tasks;
}

/** A task without a row in `stands` has waited no longer than the first of its queue. */
function longestWaitMs(board: Board): number {
  let oldestMs = board.nowMs;
  const regard = ({ state, dueMs }: Stand): void => {
    if (state === "waiting") oldestMs = Math.min(oldestMs, dueMs);
  };
  for (const [, row] of board.entries("stands")) regard(toStand(row as StandRow));
  for (const [id] of board.entries("queues")) regard(board.stand(board.tableOf("queue", id).first() ?? ""));
  return board.nowMs - oldestMs;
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
