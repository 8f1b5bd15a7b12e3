/**
 * Finds the originals that came back from a link while their copies went on, as in an outage. The link gets them before
 * any other task. Otherwise new tasks would fill its slots, and wait there for those copies to end.
 *
 * They share their queues with tasks that were retried, which have no copy and get no such preference.
 */
import type { Board, Worker } from "../board.js";
import { queuesOfClaimedBefore } from "../queues.js";
import { idOfKey, LINKED, type LinkedRow, linkedRowOf } from "./tables.js";

/** Returns the waiting tasks of which this link's worker may have a copy. */
export function findReturned(board: Board, worker: Worker): readonly string[] {
  const queueIds = queuesOfClaimedBefore(board, worker);
  const queued = queueIds.reduce((sum, queueId) => sum + board.size(`queue ${queueId}`), 0);
  if (queued === 0) return [];
  // A bulk retry makes the queues long, and many sites make the table long.
  const ids = queued <= board.size(LINKED) ? tasksIn(board, queueIds) : linkedTasksIn(board, worker, queueIds);
  return ids.filter((id) => linkedRowOf(board, board.task(id))?.link === worker.link);
}

function tasksIn(board: Board, queueIds: readonly string[]): readonly string[] {
  return queueIds.flatMap((queueId) => Array.from(board.entries(`queue ${queueId}`), ([id]) => id));
}

function linkedTasksIn(board: Board, { link }: Worker, queueIds: readonly string[]): readonly string[] {
  // An earlier task with the same id may have a row too.
  const ids = new Set<string>();
  for (const [key, row] of board.entries(LINKED)) if ((row as LinkedRow).link === link) ids.add(idOfKey(key));
  return [...ids].filter((id) => queueIds.some((queueId) => board.get(`queue ${queueId}`, id) !== undefined));
}
