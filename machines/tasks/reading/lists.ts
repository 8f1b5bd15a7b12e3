/** Tasks, queues, blockers and workers, a page at a time. */
import { pageFactorOf } from "../../state/page-factor.js";
import { bytesOfData } from "../../state/plain-data.js";
import { groupOf } from "../backlog/window.js";
import type { Board } from "../board.js";
import type { PausedType, TaskDescription, TaskQueue } from "./descriptions.js";
import { describeTask, describeWorker, explain, summaryOf } from "./explaining.js";
import { matching } from "./filters.js";
import { awaitedLink } from "../links/outages.js";
import { findObstacle } from "./obstacles.js";
import { LONG_PAGE_FACTOR, PAGE_BYTES_MAX, type PageWish, type RequestOf, type TaskAnswer } from "../requests.js";

export function listTasks(board: Board, request: RequestOf<"task.list" | "task.latest">): TaskAnswer {
  const ids = matching(board, request, request.type === "task.latest");
  const bytesMax = PAGE_BYTES_MAX * pageFactorOf(request, LONG_PAGE_FACTOR);
  return { type: "task.listed", ...pageOf(ids, request, (id) => summaryOf(board, id), bytesMax) };
}

export function listPaused(board: Board, request: PageWish): TaskAnswer {
  return { type: "type.listed", ...pageOf(board.paused.entries(), request, ([, paused]) => paused as PausedType) };
}

/** The tasks of a group, or those of it that wait for certain workers. */
export interface QueueCount {
  readonly group: string;
  waiting: number;
  limited: number;
  readonly isUnrunnable: boolean;
  readonly awaitsLink: boolean;
  describeFirst(): TaskDescription;
}

/** Limited tasks are in no queue yet. They count for the first queue of their group, or get an entry of their own. */
export function countQueues(board: Board): QueueCount[] {
  const groupOfTask = (id: string): string => groupOf(board.row(id)[0], board.row(id)[1]);
  const countOf = (first: string, waiting: number): QueueCount => ({
    group: groupOfTask(first),
    waiting,
    limited: 0,
    isUnrunnable: findObstacle(board, board.task(first)) !== null,
    awaitsLink: awaitedLink(board, board.task(first)) !== undefined,
    describeFirst: () => describeTask(board, first),
  });
  const queues = Array.from(board.entries("queues"), ([id]) =>
    countOf(board.tableOf("queue", id).first() ?? "", board.size(`queue ${id}`)),
  );
  const byGroup = firstOfEachGroup(queues);
  for (const id of matching(board, { state: "limited" }, false)) {
    let queue = byGroup.get(groupOfTask(id));
    if (queue === undefined) {
      queue = countOf(id, 0);
      queues.push(queue);
      byGroup.set(queue.group, queue);
    }
    queue.limited += 1;
  }
  return queues;
}

export function firstOfEachGroup(queues: readonly QueueCount[]): Map<string, QueueCount> {
  return new Map(queues.toReversed().map((queue) => [queue.group, queue]));
}

/** First those that nobody can run, then the longest. */
export function listQueues(board: Board, request: RequestOf<"queue.list">, queues = countQueues(board)): TaskAnswer {
  const listed = queues.filter(({ waiting, limited }) => waiting > 0 || (limited > 0 && request.includeLimited));
  if (request.oldestOfEachType) {
    const oldest = oldestOfEachType(listed.filter(({ awaitsLink }) => !awaitsLink).map(describeQueue));
    return { type: "queue.listed", ...pageOf(oldest, request, (queue) => queue) };
  }
  const sorted = listed.toSorted(
    (one, other) =>
      Number(other.isUnrunnable) - Number(one.isUnrunnable) ||
      other.waiting - one.waiting ||
      other.limited - one.limited,
  );
  return { type: "queue.listed", ...pageOf(sorted, request, describeQueue) };
}

function describeQueue(queue: QueueCount): TaskQueue {
  const { waiting, limited, isUnrunnable } = queue;
  const { id: next, type, needs, priority, sinceMs, explanation, isPaused = false } = queue.describeFirst();
  const counts = { waiting, ...(limited > 0 && { limited }) };
  return { type, needs, priority, next, sinceMs, isPaused, explanation, ...counts, isUnrunnable };
}

/** Returns the queue of each type whose first task has waited longest, oldest first. Omits unrunnable tasks. */
function oldestOfEachType(queues: readonly TaskQueue[]): readonly TaskQueue[] {
  const runnable = queues.filter(({ isUnrunnable, waiting }) => !isUnrunnable || waiting === 0);
  const byType = new Map<string, TaskQueue>();
  for (const queue of runnable.toSorted((one, other) => one.sinceMs - other.sinceMs)) {
    if (!byType.has(queue.type)) byType.set(queue.type, queue);
  }
  return [...byType.values()];
}

export function listBlockers(board: Board, request: PageWish): TaskAnswer {
  const page = pageOf(board.entries("blocks"), request, ([id]) => {
    const task = board.task(id);
    return { ...summaryOf(board, id), explanation: explain(board, id), input: task.input };
  });
  return { type: "blocker.listed", ...page };
}

export function listWorkers(board: Board, request: PageWish): TaskAnswer {
  return { type: "worker.listed", ...pageOf(board.workers.entries(), request, ([id]) => describeWorker(board, id)) };
}

function pageOf<Id, Item>(
  ids: Iterable<Id>,
  { offset, limit }: PageWish,
  describe: (id: Id) => Item | null,
  bytesMax = PAGE_BYTES_MAX,
) {
  const items: Item[] = [];
  let [place, bytes] = [0, 0];
  for (const id of ids) {
    if (items.length >= limit || bytes > bytesMax) return { items, hasMore: true };
    const item = (place += 1) > offset ? describe(id) : null;
    if (item === null) continue;
    items.push(item);
    bytes += bytesOfData(item);
  }
  return { items, hasMore: false };
}
