/**
 * What the root knows of the positions of tasks in the backlog, so that no task of their sequence overtakes them (TK14).
 *
 * A lane's rows are sorted by position, and the lane has a lower bound of them. `sequence lanes <name>` lists the due
 * lanes of a sequence, and `sequence overflow` counts its rows in each overflow. Delayed rows may have any number of
 * sequences, so they share one bound.
 *
 * A gate whose next task may be behind such a row stalls. `stalls <lane>` has these gates, and the feeder reads a due lane
 * for them even if the window is full.
 */
import { isBefore } from "../../state/sorted-set.js";
import type { Board } from "../board.js";
import { type Gate, gateOf } from "../limits/limit-lines.js";
import { limitsOf, type TaskRow, toTask } from "../rows.js";
import { type Position, sequenceOf } from "../sequences.js";
import { type LaneOrder, LANES, type StoredRow } from "./contract.js";

/** The task at `position` waits for rows of this lane. */
export interface Stall {
  readonly lane: number;
  readonly position: Position;
  readonly isOverflow: boolean;
}

/** No delayed row of a sequence is before `first`, or due after `lastMs`. */
type DelayedRange = readonly [first: Position, lastMs: number];
type OverflowCounts = Readonly<Record<string, number>>;

/** Stands for all delayed lanes. */
const DELAYED = -1;
const DELAYED_RANGE = "sequence delayed";
const OVERFLOW = "sequence overflow";
/** A later root without a backlog ends no stall, so an alarm opens the gate for it. */
const STALL_MAX_MS = 30_000;

/** Returns null unless a row of the sequence may be due and before this position. */
export function findEarlierRows(board: Board, sequence: string, position: Position, dueByMs: number): Stall | null {
  if (board.window === null || board.size(LANES) === 0) return null;
  for (const [number] of board.entries(lanesTable(sequence)))
    if (startsBefore(board, number, position)) return { lane: Number(number), position, isOverflow: false };
  const overflow = findEarlierOverflow(board, sequence, position);
  if (overflow !== undefined) return { lane: Number(overflow), position, isOverflow: true };
  return hasEarlierDelayed(board, position, dueByMs) ? { lane: DELAYED, position, isOverflow: false } : null;
}

/** Returns the number of an overflow that may have a row of the sequence before this position. */
export function findEarlierOverflow(board: Board, sequence: string, position: Position): string | undefined {
  return Object.keys(overflowCounts(board, sequence)).find((number) => startsBefore(board, number, position));
}

function startsBefore(board: Board, laneNumber: string, position: Position): boolean {
  const lane = board.get(LANES, laneNumber) as LaneOrder | undefined;
  return lane?.position !== undefined && isBefore(lane.position, position) && !board.isPaused(lane.type);
}

export function hasEarlierDelayed(board: Board, position: Position, dueByMs: number): boolean {
  const first = delayedRange(board)?.[0];
  return first !== undefined && first[0] <= dueByMs && isBefore(first, position);
}

export function stallGate(board: Board, gate: Gate, { lane, position }: Stall): void {
  board.set(stallsTable(lane), gate, position);
  board.wake(gate, STALL_MAX_MS);
}

export function stalledGates(board: Board, lane: number): readonly Gate[] {
  return board.size(stallsTable(lane)) === 0
    ? []
    : Array.from(board.entries(stallsTable(lane)), ([gate]) => gate as Gate);
}

/** Lets the gates look again: all that wait for the lane, or those whose task is not behind `first`. */
export function endStalls(board: Board, lane: number, first?: Position): void {
  for (const gate of stalledGates(board, lane)) {
    if (first !== undefined && isBefore(first, board.get(stallsTable(lane), gate) as Position)) continue;
    board.delete(stallsTable(lane), gate);
    board.wake(gate, 0);
  }
}

/** A row of release 0.1.0 has no position of its own, and its number serves as the serial number. */
export function positionOfRow({ number, task }: StoredRow): Position | undefined {
  if (task === null || sequenceOf(task[1]) === null) return undefined;
  return task[1]?.position ?? [task[4] + (task[1]?.delayMs ?? 0), number];
}

/** Call it when a row joins a due lane or an overflow. Returns what the lane has to store. */
export function addToLane(board: Board, lane: LaneOrder, [, terms]: TaskRow): Partial<LaneOrder> {
  if (terms?.position === undefined) return {};
  const sequence = sequenceOf(terms) as string;
  const position = lane.position ?? firstBoundOf(lane, terms.position);
  if (lane.sort === "overflow") {
    countOverflow(board, sequence, lane.number, 1);
    return { position };
  }
  if (lane.sequence !== undefined) return {};
  board.set(lanesTable(sequence), String(lane.number), true);
  return { position, sequence };
}

/**
 * The rows of release 0.1.0 have no positions, and count from `sinceMs`. The new row may still be before that time, because
 * it counts from its creator's call.
 */
function firstBoundOf({ count, sinceMs }: LaneOrder, own: Position): Position {
  return count === 0 || own[0] < sinceMs ? own : [sinceMs, 0];
}

/** Call it when a row leaves its lane, in turn or not. */
export function takeFromLane(board: Board, lane: LaneOrder, row: TaskRow | null): void {
  if (lane.sort === "due") endStalls(board, lane.number);
  const sequence = lane.sort === "overflow" && row !== null ? sequenceOf(row[1]) : null;
  if (sequence === null) return;
  countOverflow(board, sequence, lane.number, -1);
  for (const gate of limitsOf(toTask("", row as TaskRow)).map(gateOf))
    if (board.drop(stallsTable(lane.number), gate)) board.wake(gate, 0);
}

export function forgetLane(board: Board, { number, sequence }: LaneOrder): void {
  if (sequence !== undefined) board.drop(lanesTable(sequence), String(number));
  endStalls(board, number);
}

/** Call it before a delayed lane gets the row of a task that is due at `dueMs`. */
export function addDelayed(board: Board, [, terms]: TaskRow, dueMs: number): void {
  if (terms?.position === undefined) return;
  const own: Position = [dueMs, terms.position[1]];
  const [first, lastMs] = delayedRange(board) ?? [own, dueMs];
  board.set(DELAYED_RANGE, "", [isBefore(own, first) ? own : first, Math.max(lastMs, dueMs)] satisfies DelayedRange);
}

/** Records that no delayed row is before `first`, or with null that there is none. */
export function advanceDelayed(board: Board, first: Position | null): void {
  const range = delayedRange(board);
  if (range === undefined) return;
  const isOver = first === null || first[0] > Math.ceil(range[1]);
  board.set(DELAYED_RANGE, "", isOver ? undefined : ([first, range[1]] satisfies DelayedRange));
  endStalls(board, DELAYED, isOver || first[0] > board.nowMs ? undefined : first);
}

/** Returns the time from which delayed rows hold sequences up, or null if they never will. */
export function firstDelayedMs(board: Board): number | null {
  return delayedRange(board)?.[0][0] ?? null;
}

/** A stored log still has the counts of the overflows that release 0.1.0 has emptied. */
export function pruneOverflow(board: Board): void {
  for (const [sequence, counts] of Array.from(board.entries(OVERFLOW)))
    if (Object.keys(counts as OverflowCounts).every((number) => board.get(LANES, number) === undefined))
      board.delete(OVERFLOW, sequence);
}

/** The rows of sequences beyond `tasksMax` are not counted, and keep their order only within their overflow. */
function countOverflow(board: Board, sequence: string, lane: number, change: 1 | -1): void {
  const { [lane]: count = 0, ...others } = overflowCounts(board, sequence);
  const isKnown = board.get(OVERFLOW, sequence) !== undefined;
  if (!isKnown && (change < 0 || board.size(OVERFLOW) >= board.limits.tasksMax)) return;
  const counts = count + change > 0 ? { ...others, [lane]: count + change } : others;
  board.set(OVERFLOW, sequence, Object.keys(counts).length > 0 ? counts : undefined);
}

function overflowCounts(board: Board, sequence: string): OverflowCounts {
  return (board.get(OVERFLOW, sequence) as OverflowCounts | undefined) ?? {};
}

function delayedRange(board: Board): DelayedRange | undefined {
  return board.get(DELAYED_RANGE, "") as DelayedRange | undefined;
}

function lanesTable(sequence: string): string {
  return `sequence lanes ${sequence}`;
}

function stallsTable(lane: number): string {
  return `stalls ${lane}`;
}
