/** Tasks, queues, blockers and workers, a page at a time. */
import { bytesOfData } from "../state/plain-data.js";
import type { Board } from "./board.js";
import type { Demand } from "./crew.js";
import type { PausedType, TaskQueue } from "./descriptions.js";
import { describeWorker, explain, summaryOf } from "./explaining.js";
import { matching } from "./filters.js";
import { findObstacle } from "./obstacles.js";
import { PAGE_BYTES_MAX, type PageWish, type RequestOf, type TaskAnswer } from "./requests.js";

export function listTasks(board: Board, request: RequestOf<"task.list" | "task.latest">): TaskAnswer {
  const ids = matching(board, request, request.type === "task.latest");
  return { type: "task.listed", ...pageOf(ids, request, (id) => summaryOf(board.task(id), board.stand(id))) };
}

export function listPaused(board: Board, request: PageWish): TaskAnswer {
  return { type: "type.listed", ...pageOf(board.paused.entries(), request, ([, paused]) => paused as PausedType) };
}

/** First those that nobody can run, then the longest. */
export function listQueues(board: Board, request: PageWish): TaskAnswer {
  const queues = Array.from(board.entries("queues"), ([id, demand]) => ({
    id,
    waiting: board.size(`queue ${id}`),
    isUnrunnable: findObstacle(board, demand as Demand) !== null,
  })).toSorted((one, other) => Number(other.isUnrunnable) - Number(one.isUnrunnable) || other.waiting - one.waiting);
  const page = pageOf(queues, request, ({ id, ...counted }): TaskQueue => {
    const { id: next, type, needs, priority } = board.task(board.tableOf("queue", id).first() ?? "");
    const { sinceMs } = board.stand(next);
    return {
      type,
      needs,
      priority,
      next,
      sinceMs,
      isPaused: board.isPaused(type),
      explanation: explain(board, next),
      ...counted,
    };
  });
  return { type: "queue.listed", ...page };
}

export function listBlockers(board: Board, request: PageWish): TaskAnswer {
  const ids = keysOf(board, "blocks");
  const page = pageOf(ids, request, (id) => {
    const task = board.task(id);
    return { ...summaryOf(task, board.stand(id)), explanation: explain(board, id), input: task.input };
  });
  return { type: "blocker.listed", ...page };
}

export function listWorkers(board: Board, request: PageWish): TaskAnswer {
  const ids = keysOf(board, "workers");
  return { type: "worker.listed", ...pageOf(ids, request, (id) => describeWorker(board, id)) };
}

function* keysOf(board: Board, table: string): Iterable<string> {
  for (const [key] of board.entries(table)) yield key;
}

export function pageOf<Id, Item>(ids: Iterable<Id>, { offset, limit }: PageWish, describe: (id: Id) => Item | null) {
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
