/** Copies tasks for the table of records, and evicts the ended ones that the table has (BKL5). */
import { type Board, weigh } from "../board.js";
import { isLatestEnded } from "../coalescing.js";
import { dueMsOf } from "../waits.js";
import { holdOf } from "../holds.js";
import { isGivenUp } from "../owners.js";
import { removeEnded } from "../limits/retention.js";
import { startedMsOf } from "../rows.js";
import type { PendingRecords, RecordsRequest, TaskRecord } from "./contract.js";
import { isDeleted, tombstonesOf } from "./records.js";

/** About what a record takes besides users' values. */
const RECORD_BYTES = 256;

/** A tombstoned id that memory has again gets its record in any case, so that the write replaces the old one. */
export function pendingRecords(board: Board, { required, ids, bytesMax }: RecordsRequest): PendingRecords {
  const deleted = tombstonesOf(board);
  const records = new Map<string, TaskRecord>();
  const absent: string[] = [];
  let bytes = 0;
  const add = (id: string): void => {
    if (records.has(id)) return;
    const record = recordOf(board, id);
    records.set(id, record);
    bytes += record.bytes;
  };
  for (const [id] of deleted) if (board.isInMemory(id)) add(id);
  for (const id of required) if (board.isInMemory(id)) add(id);
  const requiredBytes = bytes;
  for (const id of ids) {
    if (bytes - requiredBytes > bytesMax) break;
    if (board.isInMemory(id)) add(id);
    else absent.push(id);
  }
  return { records: [...records.values()], absent, deleted };
}

function recordOf(board: Board, id: string): TaskRecord {
  const row = board.row(id);
  const task = board.task(id);
  const stand = board.stand(id);
  const end = board.endRow(id) ?? null;
  const failures = board.failures(id);
  const progress = board.progress(id);
  const runningMs = stand.state === "running" ? stand.sinceMs : null;
  const values = weigh(task.input) + weigh(task.meta) + weigh(board.end(id)?.result);
  return {
    id,
    task: row,
    end,
    failures,
    progress,
    type: task.type,
    key: task.idempotencyKey,
    needs: Object.keys(task.needs),
    state: stand.state,
    attempts: stand.attempts,
    createdMs: task.createdMs,
    dueMs: stand.state === "delayed" ? dueMsOf(board, task, stand) : stand.dueMs,
    startedMs: end === null ? runningMs : startedMsOf(end),
    endedMs: end === null ? null : stand.sinceMs,
    bytes: RECORD_BYTES + values + weigh(failures) + weigh(progress),
    isPinned: end !== null && isPinned(board, id),
    isGivenUp: isGivenUp(board, id),
  };
}

/** Actors' results (HTK2) and a successor of a debounced or replaceable task (TK11) look only into memory. */
function isPinned(board: Board, id: string): boolean {
  return holdOf(board, id) !== undefined || isLatestEnded(board, id);
}

/**
 * Removes ended tasks from memory, and returns those that have to stay. The record of a task with a tombstone is
 * outdated: it was redriven or created again since.
 */
export function evictTasks(board: Board, ids: readonly string[]): readonly string[] {
  const staying: string[] = [];
  for (const id of ids) {
    if (!board.isInMemory(id)) continue;
    if (board.endRow(id) === undefined || isDeleted(board, id) || isPinned(board, id)) staying.push(id);
    else removeEnded(board, id);
  }
  return staying;
}
