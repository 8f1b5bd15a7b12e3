/** The board in numbers. */
import type { Board, Worker } from "../board.js";
import { countersOf } from "./counters.js";
import type { Demand } from "../crew.js";
import type { TasksStats } from "./descriptions.js";
import { findObstacle } from "./obstacles.js";
import { type EndRow, type Stand, type StandRow, type TaskRow, toStand } from "../rows.js";
import { TASK_STATES, type TaskState } from "../task.js";

export function statsOf(board: Board, taskType?: string): TasksStats {
  const { tasks, waitMs } =
    taskType === undefined ? { tasks: countStates(board), waitMs: longestWaitMs(board) } : tasksOfType(board, taskType);
  const unrunnable = countUnrunnable(board, taskType);
  return { tasks, unrunnable, longestWaitMs: waitMs, ...countWorkers(board, taskType), ...countersOf(board) };
}

/** The queue keeps no counts by type, so this looks at each task in memory. */
function tasksOfType(board: Board, type: string): { readonly tasks: TasksStats["tasks"]; readonly waitMs: number } {
  const tasks = noTasks();
  let oldestMs = board.nowMs;
  for (const [id, row] of board.tasks.entries()) {
    if ((row as TaskRow)[0] !== type) continue;
    const { state, dueMs } = board.stand(id);
    tasks[state] += 1;
    if (state === "waiting") oldestMs = Math.min(oldestMs, dueMs);
  }
  for (const [id] of board.dead.entries()) tasks.dead += Number(board.archived(id)?.[0][0] === type);
  return { tasks, waitMs: board.nowMs - oldestMs };
}

function countWorkers(board: Board, type?: string): Pick<TasksStats, "workers" | "slots" | "used"> {
  const sums = { workers: 0, slots: 0, used: 0 };
  for (const [id, value] of board.entries("workers")) {
    const { types, slots } = value as Worker;
    if (type !== undefined && !types.includes(type)) continue;
    sums.workers += 1;
    sums.slots += slots;
    sums.used += board.load(id).used;
  }
  return sums;
}

function noTasks(): Record<TaskState, number> {
  return Object.fromEntries(TASK_STATES.map((state) => [state, 0])) as Record<TaskState, number>;
}

/** Tasks to which nothing has happened yet may be a hundred thousand, and are not looked at: they are in a queue, or else delayed. */
function countStates(board: Board): TasksStats["tasks"] {
  const tasks = noTasks();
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

/** They wait for a worker that is not there. */
function countUnrunnable(board: Board, type?: string): number {
  let count = 0;
  for (const [id, value] of board.entries("queues")) {
    if (type !== undefined && (value as Demand).type !== type) continue;
    if (findObstacle(board, value as Demand) !== null) count += board.size(`queue ${id}`);
  }
  return count;
}
