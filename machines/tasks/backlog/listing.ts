/**
 * Lists tasks from the tables. The feeder first writes the record of each task in memory, so one statement sees every
 * task once, in one order, wherever it is.
 */
import { pageFactorOf } from "../../state/page-factor.js";
import type { Board } from "../board.js";
import type { TaskSummary } from "../reading/descriptions.js";
import { summaryOf } from "../reading/explaining.js";
import { LONG_PAGE_FACTOR, type Page, type RequestOf, type TaskAnswer } from "../requests.js";
import type { ListedRecord, ListRead, StoredRow } from "./contract.js";
import { matchingLanes } from "./lanes.js";
import { recordFilterOf } from "./loaded-records.js";
import { summaryOfRow } from "./views.js";

const PAGE_ROWS_MAX = 200;

export function listReadOf(board: Board, request: RequestOf<"task.list" | "task.latest">): ListRead {
  const rowsMax = PAGE_ROWS_MAX * pageFactorOf(request, LONG_PAGE_FACTOR);
  return {
    filter: recordFilterOf(board, request),
    lanes: matchingLanes(board, request).map(({ number }) => number),
    isNewestFirst: request.type === "task.latest",
    offset: request.offset,
    limit: Math.min(request.limit, rowsMax),
  };
}

export function listLoaded(board: Board, { items, hasMore }: Page<StoredRow | ListedRecord>): TaskAnswer {
  const summaries = items.map((item) => ("lane" in item ? summaryOfRow(board, item) : summaryOfRecord(board, item)));
  return { type: "task.listed", items: summaries, hasMore };
}

/** A task that has moved on since the statement is shown in the state in which the filter found it. */
function summaryOfRecord(board: Board, { id, type, state, sinceMs }: ListedRecord): TaskSummary {
  if (!board.has(id)) return { id, type, state, sinceMs, worker: null };
  const current = summaryOf(board, id);
  return current.state === state ? current : { ...current, state, sinceMs };
}
