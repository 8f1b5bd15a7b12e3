/** Chooses the lanes whose next rows the feeder reads. The lanes of a group share its window, and take turns. */
import type { Board } from "../board.js";
import { countFreeSlots } from "../crew.js";
import type { LaneRead, Plan } from "./contract.js";
import { allLanes, type Lane, mayOpenLane, sampleOf } from "./lanes.js";
import { fitsInTurn, isCrowded, type Room, roomOf, windowOf } from "./room.js";
import { stalledGates } from "./stored-order.js";
import { groupOf } from "./window.js";

interface Candidate extends Room {
  readonly lane: Lane;
}

const ROWS_MAX = 2_000;
const OVERFLOW_ROWS = 500;
/** A read of this many rows keeps workers busy, however many slots they have. */
const BATCH_ROWS = 100;

export function planReads(board: Board): Plan {
  const lanes = allLanes(board).toSorted((one, other) => one.turn - other.turn);
  const limits = new Map<Lane, number>();
  const groups = new Map<string, Candidate[]>();
  for (const lane of lanes) {
    if (lane.sort === "overflow" && mayAdvance(board, lane)) limits.set(lane, OVERFLOW_ROWS);
    const room = lane.sort === "due" ? roomOf(board, sampleOf(lane), lane.terms) : null;
    if (room === null) continue;
    // Lanes that wait for a limit share a window of their own, so that they do not shrink the others' shares (BKL4).
    const name = `${room.limited > 0} ${groupOf(lane.type, lane.terms)}`;
    const group = groups.get(name) ?? [];
    group.push({ ...room, lane });
    groups.set(name, group);
  }
  for (const group of groups.values()) share(group, startableAtOnce(board, group), limits);
  const reads: LaneRead[] = [];
  let rest = ROWS_MAX;
  for (const lane of lanes) {
    const limit = Math.min(limits.get(lane) ?? awaitedRows(board, lane), rest);
    if (limit > 0) reads.push({ lane: lane.number, after: lane.after, limit });
    rest -= limit;
  }
  return { reads, lanes: lanes.length };
}

/** A lane for which a gate has stalled is read without room, because later tasks of its sequence may have all of it. */
function awaitedRows(board: Board, lane: Lane): number {
  if (lane.sort !== "due" || stalledGates(board, lane.number).length === 0) return 0;
  return isCrowded(board) ? 1 : Math.ceil(windowOf(board).limits.windowSize / 10 / lane.weight);
}

/** An overflow's first task may find room without a lane. It waits for half a window, so that lanes keep their share. */
function mayAdvance(board: Board, overflow: Lane): boolean {
  const { type, terms, blocked = null } = overflow;
  if (blocked === null || mayOpenLane(board, type, terms)) return true;
  const room = roomOf(board, sampleOf({ ...overflow, terms: blocked }), blocked);
  return room !== null && Math.max(room.own, room.group, room.limited) <= room.size / 2;
}

/** Tasks that start at once take no room, so a small window must not limit how many of them are read. */
function startableAtOnce(board: Board, [first]: readonly Candidate[]): number {
  if (first === undefined || first.size >= BATCH_ROWS || first.group > 0 || first.limited > 0) return 0;
  return countFreeSlots(board, sampleOf(first.lane), BATCH_ROWS);
}

/** A lane is refilled when half of its share is gone, so that rows are read in batches. */
function share(group: readonly Candidate[], startable: number, limits: Map<Lane, number>): void {
  let planned = 0;
  for (const candidate of group) {
    const { lane, own, group: waiting, limited } = candidate;
    const size = Math.max(candidate.size, startable);
    const each = Math.ceil(size / group.length);
    const free = 2 * size - Math.max(waiting, limited);
    if (!fitsInTurn(candidate) || own > each / 2 || free < size / 2) continue;
    const limit = Math.min(Math.ceil(Math.min(each - own, free - planned) / lane.weight), lane.count);
    if (limit <= 0) continue;
    limits.set(lane, limit);
    planned += limit * lane.weight;
  }
}
