/** Decides the requests of the root's feeder. */
import type { Board } from "../board.js";
import { lookupOf } from "./client-requests.js";
import type { FeederRequest, Retention } from "./contract.js";
import { admitAwaiting, awaitingInbox, serialTypes } from "./inbox-order.js";
import { admitRows, bury, ingestRows, markWoken, wakeRows } from "./intake.js";
import { hasDueRows, matchingLanes } from "./lanes.js";
import { declareTasks, undeclaredTasks } from "./late-declarations.js";
import { isPending, markWritten, pendingOf, recount, reset, untaken } from "./outbox.js";
import { planReads } from "./plan.js";
import { evictTasks, pendingRecords } from "./record-copies.js";
import { allTasks, dropTombstones, hasTombstones, tombstonesOf } from "./records.js";
import { windowOf } from "./room.js";
import { firstDelayedMs, pruneOverflow } from "./stored-order.js";

export function answerFeeder(board: Board, request: FeederRequest): unknown {
  switch (request.type) {
    case "backlog.lookup":
      return lookupOf(board, request);
    case "backlog.untaken":
      return request.rows.filter((row) => untaken(board, row) !== undefined);
    case "backlog.plan":
      return planReads(board);
    case "backlog.valueBytesMax":
      return board.limits.valueBytesMax;
    case "backlog.limitedLanes":
      return matchingLanes(board, { state: "limited" }).map(({ number }) => number);
    case "backlog.isPending":
      return isPending(board, request.deferred) || hasTombstones(board);
    case "backlog.hasWork":
      return isPending(board, request.deferred) || hasTombstones(board) || hasDueTasks(board);
    case "backlog.pending":
      return { ...pendingOf(board), ...pendingRecords(board, request) };
    case "backlog.serialTypes":
      return serialTypes(board, request.keys);
    case "backlog.hasUndeclared":
      return undeclaredTasks(board).next().done !== true;
    case "backlog.declare":
      return declareTasks(board, (id, row, reason) => bury(board, id, row, reason));
    case "backlog.tasks":
      return allTasks(board);
    case "backlog.evict":
      return evictTasks(board, request.ids);
    case "backlog.tombstones":
      return tombstonesOf(board);
    case "backlog.retention":
      return retentionOf(board);
    case "backlog.admit":
      return admitRows(board, request.rows);
    case "backlog.wake":
      return wakeRows(board, request.rows);
    case "backlog.woken":
      return markWoken(board, request.next, request.untilMs);
    case "backlog.due":
      return { ids: awaitingInbox(board), wakeMs: firstDelayedMs(board) ?? Infinity };
    case "backlog.inboxRead":
      return admitAwaiting(board, request.ids);
    case "backlog.ingest":
      return ingestRows(board, request.rows);
    case "backlog.written":
      dropTombstones(board, request.deleted);
      return markWritten(board, request.flushed, request.receipts);
    case "backlog.recount":
      return recount(board, request.lanes);
    case "backlog.reset":
      return reset(board);
    default:
      pruneOverflow(board);
      return recountWindow(board);
  }
}

function hasDueTasks(board: Board): boolean {
  return hasDueRows(board) || awaitingInbox(board).length > 0 || (firstDelayedMs(board) ?? Infinity) <= board.nowMs;
}

function retentionOf({ limits }: Board): Record<"dead" | "other", Retention> {
  return {
    dead: { keepMs: limits.deadMs, countMax: limits.deadMax },
    other: { keepMs: limits.endedMs, countMax: limits.endedMax },
  };
}

/** The previous root may have had other limits, or no backlog. */
function recountWindow(board: Board): void {
  const window = windowOf(board);
  window.clear();
  for (const [id] of board.tasks.entries())
    if (board.ends.get(id) === undefined) window.moved(board.row(id), null, board.stand(id).state);
}
