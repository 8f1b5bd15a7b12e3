/** Workers come, change, ask and go. */
import type { RestartFacts } from "../state/restart-facts.js";
import type { Board, Worker } from "./board.js";
import { fill, refill } from "./claims.js";
import { joinKind, leaveKind, setLoad } from "./crew.js";
import { interruptClaim } from "./ends.js";
import type { Capabilities } from "./limits/fitting.js";
import { awaitResume, isReplaced, markAlive, markRestarted, recordInterruption } from "./interruptions.js";
import { closeOwnLinks } from "./links/outages.js";
import { avoidedFor } from "./queues.js";
import type { WorkerWish } from "./requests.js";
import { forgetWatcher } from "./holds.js";
import { forgetReader } from "./reading/trail.js";

/** It replaces one of the same path and id, which keeps what it runs: its process may be finishing that during a deploy (TK4). */
export function register(board: Board, wish: WorkerWish): void {
  const { worker: id } = wish;
  const { lease, caller } = board.asker;
  const former = board.worker(id);
  if (former !== undefined) unregister(board, former);
  if (former !== undefined && former.lease !== lease)
    board.notify(former.lease, { type: "worker.replaced", worker: id });
  // Fast because: with `{ ...wish, lease }` Node 20 gives each worker a hidden class of its own.
  const worker: Worker = Object.assign({}, wish, {
    lease,
    path: caller,
    sinceMs: board.nowMs,
    kind: joinKind(board, id, wish),
    isDoubted: board.isDoubted(lease), // it may have been sent before the process died
  });
  board.workers.set(id, worker);
  board.set(`of ${lease}`, id, true);
  setLoad(board, worker, {
    used: usedBy(board, worker),
    asked: 0,
    place: null,
    completed: 0,
    failed: 0,
    failedInRow: 0,
  });
  board.note("worker.registered", null, id);
  fill(board, id);
}

/** What it had before, and has not ended. */
function usedBy(board: Board, { worker, lease }: Worker): number {
  let used = 0;
  for (const claim of board.claims(lease)) used += claim.worker === worker ? claim.cost : 0;
  return used;
}

/** It can do something else from now on; what it has it keeps. */
export function updateWorker(board: Board, before: Worker, capabilities: Capabilities): void {
  const { worker: id } = before;
  leaveKind(board, before);
  const worker: Worker = { ...before, capabilities, kind: joinKind(board, id, { ...before, capabilities }) };
  board.workers.set(id, worker);
  setLoad(board, worker, { ...board.load(id), place: null });
  board.note("worker.updated", null, id);
  fill(board, id);
  fillForAvoided(board, worker);
}

/** It gets nothing more; what it has it may end. */
export function unregister(board: Board, worker: Worker): void {
  const { worker: id, lease } = worker;
  leaveKind(board, worker);
  for (const table of ["workers", "loads", `of ${lease}`]) board.delete(table, id);
  board.note("worker.unregistered", null, id);
  fillForAvoided(board, worker);
}

/** Tasks that were left to others may have nobody else now. */
export function fillForAvoided(board: Board, { types }: Worker): void {
  for (const type of types) for (const avoided of avoidedFor(board, type)) fill(board, avoided);
}

export function ask(board: Board, worker: Worker, count: number): void {
  const load = board.load(worker.worker);
  if (count > 0) refill(board, worker, { ...load, asked: load.asked + count });
  else setLoad(board, worker, { ...load, asked: Math.max(0, load.asked + count) });
}

/** The client has ended: all that its workers had goes on elsewhere (TK5). They go first, or they would get each other's tasks. */
export function endLease(board: Board, lease: string): void {
  forgetReader(board, lease);
  forgetWatcher(board, lease);
  closeOwnLinks(board, lease);
  const hasClaims = board.tableOf("claims", lease).size > 0;
  if (hasClaims && board.context.facts.isLeaseReturned === true) markAlive(board, lease); // TK19
  if (hasClaims && (board.context.facts as RestartFacts).isRestart === true) markRestarted(board, lease);
  for (const [id] of board.entries(`of ${lease}`)) {
    if (board.isFull) return board.wake(`left ${lease}`, 0);
    unregister(board, board.worker(id) as Worker);
  }
  if (hasClaims && board.context.facts.isLeaseReplaced === true) return awaitResume(board, lease); // TK16
  const isAlive = isReplaced(board, lease);
  for (const held of board.claims(lease)) {
    if (board.isFull) return board.wake(`left ${lease}`, 0);
    // An offer counts no crash.
    const claim = isAlive ? { ...held, isOffer: true } : held;
    recordInterruption(board, claim);
    interruptClaim(board, claim);
  }
  board.drop("doubted", lease);
}
