/** Tasks and workers, a page at a time. */
import { bytesOfData } from "../plain-data.js";
import type { Board } from "./board.js";
import { describeWorker, summaryOf } from "./explaining.js";
import { PAGE_BYTES_MAX, type PageWish, type RequestOf, type TaskAnswer } from "./requests.js";
import { type StandRow, toStand } from "./rows.js";

export function listTasks(board: Board, request: RequestOf<"task.list">): TaskAnswer {
  const isWanted = (row: unknown): boolean =>
    request.state === null || toStand(row as StandRow).state === request.state;
  const describe = (id: string) => summaryOf(board.task(id), board.stand(id));
  return { type: "task.listed", ...pageOf(keysOf(board, "stands", isWanted), request, describe) };
}

export function listWorkers(board: Board, request: PageWish): TaskAnswer {
  const ids = keysOf(board, "workers", () => true);
  return { type: "worker.listed", ...pageOf(ids, request, (id) => describeWorker(board, id)) };
}

function* keysOf(board: Board, table: string, isWanted: (row: unknown) => boolean): Iterable<string> {
  for (const [key, row] of board.entries(table)) if (isWanted(row)) yield key;
}

function pageOf<Item>(ids: Iterable<string>, { offset, limit }: PageWish, describe: (id: string) => Item | null) {
  const items: Item[] = [];
  let [place, bytes] = [0, 0];
  for (const id of ids) {
    if (items.length >= limit || bytes > PAGE_BYTES_MAX) return { items, hasMore: true };
    const item = (place += 1) > offset ? describe(id) : null;
    if (item === null) continue;
    items.push(item);
    bytes += bytesOfData(item);
  }
  return { items, hasMore: false };
}
