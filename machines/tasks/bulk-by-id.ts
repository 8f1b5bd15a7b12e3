/**
 * The root's side of a bulk call: `bulk.select` reads a page of ids, and `bulk.apply` cancels or redrives them.
 *
 * Only the selection waits for the inbox and for the backlog's writes. It changes nothing, so it needs no place among
 * its client's requests. A task may change between the two, so `bulk.apply` checks each one again.
 */
import { pageNameOf } from "./backlog/client-requests.js";
import type { EndedPage, StoredRow } from "./backlog/contract.js";
import { pullToEnd } from "./backlog/intake.js";
import { countIn, matchingLanes } from "./backlog/lanes.js";
import { outboxRows, untaken } from "./backlog/outbox.js";
import type { Board } from "./board.js";
import { countSkipped, countTargets, redriveIds, targets } from "./bulk.js";
import { cancelTask } from "./creation.js";
import { matches } from "./reading/filters.js";
import { findTask } from "./reading/find-task.js";
import type { RequestOf, TaskAnswer, TaskFilter, TaskOutcome } from "./requests.js";

type Select = RequestOf<"bulk.select">;
type Apply = RequestOf<"bulk.apply">;

export function selectBulk(board: Board, request: Select): TaskAnswer {
  const untilMs = request.rest?.untilMs ?? board.logMs;
  const records = board.loaded?.endedPages?.get(pageNameOf(request));
  if (records !== undefined) return selectRecords(request, records, untilMs);
  if (board.window === null) return selectInMemory(board, request, untilMs);
  const rows = board.loaded?.pages.get(pageNameOf(request)) ?? [];
  return rows.length > 0 ? selectRows(board, request, rows, untilMs) : selectOutsideTable(board, request, untilMs);
}

function selectInMemory(board: Board, request: Select, untilMs: number): TaskAnswer {
  const ids = [...targets(board, request, untilMs)].slice(0, request.rest?.count);
  const skipped = request.action === "redrive" ? countSkipped(board, request, untilMs) : {};
  return { type: "bulk.selected", ids, untilMs, rest: null, skipped };
}

function selectRecords({ rest }: Select, { records, total }: EndedPage, untilMs: number): TaskAnswer {
  const remaining = total ?? rest?.count ?? 0;
  const ids = records.slice(0, remaining).map(({ id }) => id);
  const count = remaining - ids.length;
  const after = records.at(-1)?.cursor;
  const isLast = after === undefined || count === 0;
  return { type: "bulk.selected", ids, untilMs, rest: isLast ? null : { untilMs, count, after } };
}

/** A task that moves to another lane gets a higher number than any row has, so no cursor passes over it. */
function selectRows(board: Board, request: Select, rows: readonly StoredRow[], untilMs: number): TaskAnswer {
  const lanes = matchingLanes(board, request.filter);
  const open = new Set(lanes.map(({ number }) => number));
  const cursors = new Map(request.rest?.afterRows?.filter(([lane]) => open.has(lane)));
  for (const { lane, number } of rows) cursors.set(lane, Math.max(number, cursors.get(lane) ?? 0));
  const remaining = request.rest?.count ?? countIn(lanes) + countTargets(board, request, untilMs);
  const rest = { untilMs, count: Math.max(0, remaining - rows.length), afterRows: [...cursors] };
  return { type: "bulk.selected", ids: rows.map(({ id }) => id), untilMs, rest };
}

/** The table has no further match, so every remaining one is in the outbox or in memory at this moment. */
function selectOutsideTable(board: Board, request: Select, untilMs: number): TaskAnswer {
  const isMatch = rowMatcher(board, request.filter, untilMs);
  const unwritten = outboxRows(board).filter((row) => isMatch(row) && untaken(board, row) !== undefined);
  const ids = [...unwritten.map(({ id }) => id), ...targets(board, request, untilMs)];
  return { type: "bulk.selected", ids, untilMs, rest: null };
}

function rowMatcher(board: Board, filter: TaskFilter, untilMs: number): (row: StoredRow) => boolean {
  const lanes = new Set(matchingLanes(board, filter).map(({ number }) => number));
  return ({ lane, task }) => {
    const [, , , , createdMs = untilMs] = task ?? [];
    return lanes.has(lane) && createdMs <= untilMs;
  };
}

export function applyBulk(board: Board, request: Apply): TaskOutcome {
  const untilMs = request.untilMs ?? board.logMs;
  return request.action === "cancel"
    ? cancelIds(board, request, untilMs)
    : redriveIds(board, request.ids, request.filter, untilMs);
}

function cancelIds(board: Board, request: Apply, untilMs: number): TaskOutcome {
  let isRowMatch: ((row: StoredRow) => boolean) | undefined;
  let handled = 0;
  let count = 0;
  for (const id of request.ids) {
    if (count > 0 && board.isFull) break; // TK7
    handled += 1;
    const found = findTask(board, id);
    if (found.place === "backlog") {
      isRowMatch ??= rowMatcher(board, request.filter, untilMs);
      if (!isRowMatch(found.stored)) continue;
      pullToEnd(board, found.stored);
    } else if (!isUnfinishedMatch(board, id, request.filter, untilMs)) continue;
    cancelTask(board, id, request);
    count += 1;
  }
  return { type: "bulk.applied", handled, count, skipped: {} };
}

function isUnfinishedMatch(board: Board, id: string, filter: TaskFilter, untilMs: number): boolean {
  if (!board.has(id) || board.end(id) !== undefined) return false;
  return board.task(id).createdMs <= untilMs && matches(board, id, filter);
}
