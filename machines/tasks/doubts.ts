/**
 * Workers whose process the tree takes for dead. Silence proves nothing, so they keep what they have until their lease ends; but they get nothing
 * new unless they answer. `doubted` has their leases.
 */
import { type Board, weigh, type Worker } from "./board.js";
import { fill } from "./claims.js";
import { setLoad } from "./crew.js";
import { fillForAvoided } from "./workers.js";

export function doubt(board: Board, lease: string): void {
  if (board.size(`of ${lease}`) + board.tableOf("claims", lease).size === 0) return;
  board.set("doubted", lease, true);
  board.notify(lease, { type: "worker.doubted" });
  markWorkers(board, lease);
}

export function trust(board: Board, lease: string): void {
  board.drop("doubted", lease);
  markWorkers(board, lease);
}

/** Gives each worker of the lease the mark that the lease has; by an alarm, those that one record does not hold (TK7). */
export function markWorkers(board: Board, lease: string): void {
  const isDoubted = board.isDoubted(lease);
  for (const [id] of board.entries(`of ${lease}`)) {
    const before = board.worker(id) as Worker;
    if ((before.isDoubted ?? false) === isDoubted) continue;
    if (board.isFull) return board.wake(`mark ${lease}`, 0);
    const worker = { ...before, isDoubted };
    board.count(weigh(worker));
    board.workers.set(id, worker);
    setLoad(board, worker, board.load(id));
    if (isDoubted) fillForAvoided(board, worker);
    else fill(board, id);
  }
}
