/** Finds what has to pass a gate before a given task, so that its sequence keeps its order (TK14). */
import { isBefore } from "../state/sorted-set.js";
import { CLOCK_TOLERANCE_MS } from "../state/wall-clock.js";
import { findEarlierRows, type Stall } from "./backlog/stored-order.js";
import type { Board } from "./board.js";
import { type Gate, gateOf, isWaitingAt, isWaitingBefore } from "./limits/limit-lines.js";
import type { TaskLimit } from "./requests.js";
import { membersOf, type Position, positionOf, sequenceOf, sequenceTable, serialLimitOf } from "./sequences.js";

/**
 * `late` is due but in no line yet, because its timer or the resume of its type has not come to it. `behind` has yet to
 * pass a limit that the given task has passed, as after a release.
 */
type Member = { readonly sort: "inLine" | "late" | "behind"; readonly id: string; readonly position: Position };

export type Predecessor = Member | ({ readonly sort: "stored" } & Stall);

/** Returns the first of the task's sequence, or null if that is the task itself or it is in no sequence. */
export function findPredecessor(board: Board, id: string, gate: Gate): Predecessor | null {
  const row = board.row(id);
  if (row[1]?.position === undefined) return null;
  const stand = board.stand(id);
  const position = positionOf(row, stand) as Position;
  const sequence = sequenceOf(row[1]) as string;
  // A timer may fire a little before the clock shows its time.
  const dueByMs = stand.dueMs - board.nowMs < CLOCK_TOLERANCE_MS ? Math.max(board.nowMs, stand.dueMs) : board.nowMs;
  const first = firstMember(board, { id, sequence, gate, dueByMs }, position);
  const stall = findEarlierRows(board, sequence, first?.position ?? position, dueByMs);
  return stall === null ? first : { sort: "stored", ...stall };
}

interface Search {
  readonly id: string;
  readonly sequence: string;
  readonly gate: Gate;
  readonly dueByMs: number;
}

function firstMember(board: Board, search: Search, before: Position): Member | null {
  const table = sequenceTable(search.sequence);
  if (board.size(table) === 0) return null;
  let first: Member | null = null;
  for (const [type] of Array.from(board.entries(table))) {
    const bound: Position = first?.position ?? before;
    if (!board.isPaused(type)) first = firstOfType(board, search, type, bound) ?? first;
  }
  return first;
}

/** Tasks that wait for a limit of another list are passed over: waiting for them could close a cycle (TK13). */
function firstOfType(board: Board, search: Search, type: string, before: Position): Member | null {
  const members = membersOf(board, search.sequence, type);
  const outdated: string[] = [];
  let first: Member | null = null;
  for (const [id, position] of members.entries()) {
    if (!isBefore(position, before)) break;
    const sort = isCurrent(board, id, position) ? sortOf(board, search, id) : "outdated";
    if (sort === "outdated") outdated.push(id);
    else if (sort !== null) first = { sort, id, position };
    if (first !== null) break;
  }
  for (const id of outdated) if (!board.isFull) members.delete(id); // TK7
  return first;
}

function isCurrent(board: Board, id: string, position: Position): boolean {
  if (!board.has(id)) return false;
  const stand = board.stand(id);
  const isMember = stand.state === "limited" || (stand.state === "delayed" && stand.attempts === 0);
  return isMember && positionOf(board.row(id), stand)?.[1] === position[1];
}

function sortOf(board: Board, { id: later, gate, dueByMs }: Search, id: string): Member["sort"] | null {
  const { state, dueMs } = board.stand(id);
  if (state === "delayed") return dueMs <= dueByMs ? "late" : null;
  if (isWaitingAt(board, id, gate)) return "inLine";
  const [type, terms] = board.row(id);
  if (board.get(`parked ${type}`, id) !== undefined) return "late";
  const isSerial = gate === gateOf(serialLimitOf(terms) as TaskLimit);
  return isSerial && isWaitingBefore(board, id, gate, later) ? "behind" : null;
}
