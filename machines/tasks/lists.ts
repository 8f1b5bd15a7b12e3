/** Tasks, queues, blockers and workers, a page at a time. */
import { bytesOfData } from "../state/plain-data.js";
import type { Board } from "./board.js";
import type { Demand } from "./crew.js";
import type { TaskQueue } from "./descriptions.js";
import { describeWorker, explain, summaryOf } from "./explaining.js";
import { findObstacle } from "./obstacles.js";
import { PAGE_BYTES_MAX, type PageWish, type RequestOf, type TaskAnswer } from "./requests.js";
import type { TaskState } from "./task.js";

export function listTasks(board: Board, request: RequestOf<"task.list">): TaskAnswer {
  const { state, taskType, capability } = request;
  const isWanted = (id: string): boolean =>
    (state === null || board.stand(id).state === state) &&
    (taskType === undefined || board.task(id).type === taskType) &&
    (capability === undefined || Object.hasOwn(board.task(id).needs, capability));
  const describe = (id: string) => summaryOf(board.task(id), board.stand(id));
  return { type: "task.listed", ...pageOf(keysOf(board, tableWith(state), isWanted), request, describe) };
}

/** The smallest table that has all tasks in this state. */
function tableWith(state: TaskState | null): string {
  if (state === null || state === "waiting" || state === "delayed") return "tasks";
  return state === "running" || state === "limited" ? "stands" : "ends";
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
    return { type, needs, priority, next, sinceMs, explanation: explain(board, next), ...counted };
  });
  return { type: "queue.listed", ...page };
}

export function listBlockers(board: Board, request: PageWish): TaskAnswer {
  const ids = keysOf(board, "blocks", () => true);
  const page = pageOf(ids, request, (id) => {
    const task = board.task(id);
    return { ...summaryOf(task, board.stand(id)), explanation: explain(board, id), input: task.input };
  });
  return { type: "blocker.listed", ...page };
}

export function listWorkers(board: Board, request: PageWish): TaskAnswer {
  const ids = keysOf(board, "workers", () => true);
  return { type: "worker.listed", ...pageOf(ids, request, (id) => describeWorker(board, id)) };
}

function* keysOf(board: Board, table: string, isWanted: (key: string) => boolean): Iterable<string> {
  for (const [key] of board.entries(table)) if (isWanted(key)) yield key;
}

function pageOf<Id, Item>(ids: Iterable<Id>, { offset, limit }: PageWish, describe: (id: Id) => Item | null) {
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
