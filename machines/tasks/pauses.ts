/**
 * Pausing a task type: no task of it is assigned until it is resumed (TK9). Running handlers go on.
 *
 * `paused` has the types. Their tasks wait in their queues, except those with a limit: these are in `parked <type>`.
 */
import { isKeyed, park, passLimits, releaseLimits } from "./limits/admission.js";
import { allLanes } from "./backlog/lanes.js";
import { endStalls } from "./backlog/stored-order.js";
import type { Board, Worker } from "./board.js";
import { fill } from "./claims.js";
import type { Demand } from "./crew.js";
import type { PausedType } from "./reading/descriptions.js";
import type { RequestOf, TaskAnswer } from "./requests.js";
import { limitsOf, type Task } from "./rows.js";

export function pauseType(board: Board, { taskType: type, reason, by }: RequestOf<"type.pause">): TaskAnswer {
  if (board.isPaused(type)) return { type: "type.switched", isChanged: false };
  const paused: PausedType = { type, sinceMs: board.nowMs, by: board.actor(by), reason };
  board.paused.set(type, paused);
  board.note("type.paused", null, null, { message: describePause(paused) });
  recallUnstarted(board, type);
  parkWaiting(board, type);
  for (const lane of allLanes(board)) if (lane.type === type) endStalls(board, lane.number);
  return { type: "type.switched", isChanged: true };
}

export function resumeType(board: Board, { taskType: type, by }: RequestOf<"type.resume">): TaskAnswer {
  if (!board.isPaused(type)) return { type: "type.switched", isChanged: false };
  board.paused.delete(type);
  board.note("type.resumed", null, null, { message: `${board.actor(by)} resumed the type ${type}` });
  assignResumed(board, type);
  return { type: "type.switched", isChanged: true };
}

export function describePause({ type, by, reason }: PausedType): string {
  return `${by} paused the type ${type}${reason === "" ? "" : ` (${reason})`}`;
}

/** Workers that hold more than they can run are told to give back what has not started. A link holds nothing back. */
function recallUnstarted(board: Board, type: string): void {
  for (const id of workersOf(board, type, "members")) {
    const { link, slots, lease } = board.worker(id) as Worker;
    if (link !== undefined || board.load(id).used <= slots || board.isFull) continue;
    board.count(type.length);
    board.notify(lease, { type: "task.recalled", taskType: type });
  }
}

/** All are parked before any permit is given back, so that they stay ahead of the tasks behind them. */
export function parkWaiting(board: Board, type: string): void {
  if (!board.isPaused(type)) return;
  const parked: Task[] = [];
  for (const task of waitingWithLimits(board, type)) {
    if (board.isFull) {
      board.wake(`pause ${type}`, 0);
      break;
    }
    park(board, task);
    board.count(3 * limitsOf(task).reduce((sum, { key }) => sum + key.length, 0));
    parked.push(task);
  }
  for (const task of parked) releaseLimits(board, task);
}

export function* waitingWithLimits(board: Board, type: string): Iterable<Task> {
  for (const [queueId, queue] of Array.from(board.queues.entries())) {
    if ((queue as Demand).type !== type) continue;
    const tasks = Array.from(board.tableOf("queue", queueId).entries(), ([id]) => board.task(id));
    yield* tasks.filter(isKeyed);
  }
}

/** What one record does not hold follows by an alarm (TK7). */
export function assignResumed(board: Board, type: string): void {
  if (board.isPaused(type)) return;
  const parked = board.table(`parked ${type}`);
  for (let id = parked.first(); id !== undefined; id = parked.first()) {
    if (board.isFull) return board.wake(`resume ${type}`, 0);
    parked.delete(id);
    passLimits(board, board.task(id));
  }
  for (const id of workersOf(board, type, "idle")) {
    if (board.isFull) return board.wake(`resume ${type}`, 0);
    fill(board, id);
  }
}

function workersOf(board: Board, type: string, table: "members" | "idle"): readonly string[] {
  return Array.from(board.entries(`able ${type}`)).flatMap(([kind]) =>
    Array.from(board.entries(`${table} ${kind}`), ([key, value]) => (table === "idle" ? (value as string) : key)),
  );
}
