/** Decides whether the root has room for another task of a lane (BKL4). */
import { isKeyed } from "../admission.js";
import type { Board } from "../board.js";
import { countAt, gateOf } from "../limit-lines.js";
import { findObstacle } from "../obstacles.js";
import { hasRoomFor, unfinishedOf } from "../reserve.js";
import { limitsOf, type Task, type TaskRow } from "../rows.js";
import { groupOf, laneOf, type Window } from "./window.js";

/** How many windows the tasks that cannot start may fill together. */
const BLOCKED_WINDOWS = 10;
/** A lane may bring this share of a window into a group that is full, so that a new key does not wait for the others. */
const RESERVE = 1 / 50;

export interface Room {
  /** The size of a window now. */
  readonly size: number;
  /** The weight of the lane's own tasks, and of the waiting ones of its group. */
  readonly own: number;
  readonly group: number;
  /** How many tasks wait for the lane's limits. */
  readonly limited: number;
}

export function windowOf(board: Board): Window {
  if (board.window === null) throw new TypeError("this root has no backlog");
  return board.window;
}

/** Returns null if the lane gets no task in, whatever its share is. */
export function roomOf(board: Board, task: Task, terms: TaskRow[1]): Room | null {
  const window = windowOf(board);
  const { windowSize } = window.limits;
  const limited = countLimited(board, task);
  const mustStart = isCrowded(board) || !hasRoomFor(board, task.type);
  if (mustStart && (limited > 0 || board.isPaused(task.type) || findObstacle(board, task) !== null)) return null;
  const isHalfFull = 2 * unfinishedOf(board) >= board.limits.tasksMax;
  const size = isHalfFull ? Math.ceil(windowSize / 10) : windowSize;
  return {
    // A full root still takes tasks that can start: those that fill it may wait for them.
    size: isMemoryFullFor(board, task.type) ? 1 : size,
    own: window.load("lane", laneOf(task.type, terms)),
    group: window.load("group", groupOf(task.type, terms)),
    limited,
  };
}

/** Whether the tasks that wait at the root leave no room for further ones that cannot start. */
export function isCrowded(board: Board): boolean {
  const window = windowOf(board);
  return window.load("total") >= Math.min(BLOCKED_WINDOWS * window.limits.windowSize, board.limits.tasksMax / 4);
}

/** Whether a task of this type that is not due may wait at the root. */
export function hasRoomForDelayed(board: Board, type: string): boolean {
  const window = windowOf(board);
  return window.load("delayed", type) < window.limits.windowSize && hasRoomFor(board, type);
}

/** Whether `tasksMax` keeps a type's tasks in the backlog until they can start. */
export function isMemoryFullFor(board: Board, type: string): boolean {
  const { tasksMax, reserveMax } = board.limits;
  // Due tasks may use half of the reserve, even if tasks of their own type have filled the root.
  return unfinishedOf(board) >= tasksMax + reserveMax / 2 && !hasRoomFor(board, type);
}

export function describeFullMemory({ limits: { tasksMax } }: Board, type: string): string {
  return `the tasks in memory have reached tasksMax (${tasksMax}) and leave little room for the type ${type}`;
}

/** For a task whose lane has no rows. */
export function fitsAtOnce(room: Room | null): boolean {
  if (room === null) return false;
  const { size, own, group, limited } = room;
  return Math.max(own, group, limited) < size || (own < size * RESERVE && fitsInTurn(room));
}

/** For a row that was read in its lane's turn. */
export function fitsInTurn(room: Room | null): boolean {
  return room !== null && room.own < room.size && Math.max(room.group, room.limited) < 2 * room.size;
}

/** Returns how many tasks at the root wait for the most contended of this task's limits. */
export function countLimited(board: Board, task: Task): number {
  if (!isKeyed(task)) return 0;
  const counts = limitsOf(task).map((limit) => countAt(board, gateOf(limit)));
  return Math.max(board.size(`parked ${task.type}`), ...counts);
}
