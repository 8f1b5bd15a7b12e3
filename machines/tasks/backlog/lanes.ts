/**
 * The lanes that have tasks in the backlog. The root knows how many each has, but not the tasks.
 *
 * `backlog lanes` has each lane by its number, `backlog names` leads from a name to the number, and `backlog due <type>`
 * lists a type's lanes of the sort `due`. `backlog group <group>` lists those of a group that have keys.
 */
import { isKeyed } from "../limits/admission.js";
import type { Board } from "../board.js";
import { contendedLimitOf } from "../limits/limit-lines.js";
import { matchesNeeds } from "../links/site-filter.js";
import type { RateLimit, TaskFilter } from "../requests.js";
import { type Task, type TaskRow, toTask } from "../rows.js";
import type { TaskState } from "../task.js";
import { type LaneOrder, LANES, type LaneSort } from "./contract.js";
import { windowOf } from "./room.js";
import { forgetLane } from "./stored-order.js";
import { groupOf, laneOf, sharedTerms } from "./window.js";

export interface Lane extends LaneOrder {
  /** What its tasks share. */
  readonly terms: TaskRow[1];
  /** The weight of the task that was admitted last, or of the first, as an estimate for the next ones. */
  readonly weight: number;
  /** The number of the last row that was admitted in turn. */
  readonly after: number;
  /** Grows with each turn of any lane; 0 before the first. */
  readonly turn: number;
  /** In an overflow, the terms of the first task if that had neither room nor a lane when it was last read. */
  readonly blocked?: TaskRow[1];
  /** The `rateLimit` of the newest task, which may have raised it. */
  readonly newestRate?: readonly [rateLimit: RateLimit, createdMs: number];
}

const NAMES = "backlog names";

function nameOf(sort: LaneSort, type: string, terms: TaskRow[1]): string {
  return `${sort} ${sort === "due" ? laneOf(type, terms) : groupOf(type, terms)}`;
}

export function laneAt(board: Board, number: number): Lane | undefined {
  return board.get(LANES, String(number)) as Lane | undefined;
}

export function findLane(board: Board, sort: LaneSort, [type, terms]: TaskRow): Lane | undefined {
  if (board.size(LANES) === 0) return undefined;
  const number = board.get(NAMES, nameOf(sort, type, terms)) as number | undefined;
  return number === undefined ? undefined : laneAt(board, number);
}

export function allLanes(board: Board): readonly Lane[] {
  return Array.from(board.entries(LANES), ([, lane]) => lane as Lane);
}

export function hasDueRows(board: Board): boolean {
  for (const [, lane] of board.entries(LANES)) if ((lane as Lane).sort !== "delayed") return true;
  return false;
}

export function countDueLanes(board: Board, type: string): number {
  return board.size(LANES) === 0 ? 0 : board.size(`backlog due ${type}`);
}

/** Each group gets one lane with keys even beyond `keysMax`, because those of other groups may never empty (BKL4). */
export function mayOpenLane(board: Board, type: string, terms: TaskRow[1]): boolean {
  const { keysMax } = windowOf(board).limits;
  return countDueLanes(board, type) < keysMax || board.size(groupTable(type, terms)) === 0;
}

/** A group's tasks without keys share one lane, so they need no overflow. */
export function hasKeys(task: Task): boolean {
  return task.fairKey !== null || isKeyed(task);
}

function groupTable(type: string, terms: TaskRow[1]): string {
  return `backlog group ${groupOf(type, terms)}`;
}

/** The caller stores it with `setLane`. */
export function openLane(board: Board, sort: LaneSort, row: TaskRow, sinceMs: number): Lane {
  const [type, terms] = row;
  const number = board.token();
  board.set(NAMES, nameOf(sort, type, terms), number);
  if (sort === "due") board.set(`backlog due ${type}`, String(number), true);
  if (sort === "due" && hasKeys(toTask("", row))) board.set(groupTable(type, terms), String(number), true);
  const shared = { sort, type, terms: sharedTerms(terms, sort === "due") };
  return { number, ...shared, count: 0, weight: windowOf(board).weightOf(row), after: 0, turn: 0, sinceMs };
}

/** A lane without tasks is deleted. */
export function setLane(board: Board, lane: Lane): void {
  const { number, sort, type, terms, count } = lane;
  board.set(LANES, String(number), count > 0 ? lane : undefined);
  if (count > 0) return;
  forgetLane(board, lane);
  board.delete(NAMES, nameOf(sort, type, terms));
  board.drop(`backlog due ${type}`, String(number));
  board.drop(groupTable(type, terms), String(number));
}

/** Returns a task that stands for all of the lane. */
export function sampleOf({ type, terms }: Lane): Task {
  return toTask("", [type, terms, null, "", 0, null]);
}

/** Returns the key of the limit for which the first task of an overflow waits, and all later ones with it. */
export function blockingLimitOf(board: Board, lane: Lane): string | undefined {
  const { type, blocked = null } = lane;
  if (blocked === null || mayOpenLane(board, type, blocked)) return undefined;
  return contendedLimitOf(board, sampleOf({ ...lane, terms: blocked }))?.key;
}

export function stateOf(board: Board, lane: Lane): Extract<TaskState, "delayed" | "limited" | "waiting"> {
  if (lane.sort === "delayed") return "delayed";
  const task = sampleOf(lane);
  const isLimited = isKeyed(task) && (board.isPaused(lane.type) || contendedLimitOf(board, task) !== undefined);
  return isLimited ? "limited" : "waiting";
}

export function matchingLanes(board: Board, filter: TaskFilter): readonly Lane[] {
  const { state, taskType } = filter;
  return allLanes(board).filter(
    (lane) =>
      (taskType === undefined || lane.type === taskType) &&
      (state === null || stateOf(board, lane) === state) &&
      matchesNeeds(lane.terms?.needs ?? {}, filter),
  );
}

export function countIn(lanes: readonly Lane[]): number {
  return lanes.reduce((sum, { count }) => sum + count, 0);
}
