/** Who gets which task: claims, from the moment a task is due until its handler has ended. */
import { type Board, weigh, type Worker } from "./board.js";
import { findIdle, roomOf, setLoad } from "./crew.js";
import {
  dequeue,
  enqueue,
  findQueue,
  givePermitBack,
  nextPermitted,
  nextTask,
  openQueue,
  queueFor,
  takePermit,
} from "./queues.js";
import { type Assignment, INLINE_BYTES_MAX } from "./requests.js";
import { type Claim, type Load, type Stand, type Task, toLoadRow } from "./rows.js";

/** It is due: a worker gets it, or it waits. */
export function admit(board: Board, task: Task): void {
  if (task.limit === null || takePermit(board, task.limit)) place(board, task);
  else {
    board.set(`limited ${task.limit.key}`, task.id, true);
    board.move(task.id, "task.limited");
  }
  limitWait(board, task);
}

export function limitWait(board: Board, { id, waitMs }: Task): void {
  if (waitMs !== null && board.stand(id).state !== "running") board.wake(board.alarmOf("wait", id), waitMs);
}

/** It has a permit if it needs one. Where others wait for the same, nobody who could run it has room (TK3). */
export function place(board: Board, task: Task): void {
  const queue = queueFor(task, board.stand(task.id));
  const queueId = findQueue(board, queue);
  const worker = queueId === undefined ? findIdle(board, queue, task.prefers) : null;
  if (worker === null) enqueue(board, task.id, queueId ?? openQueue(board, queue));
  else give(board, task, worker);
}

/** Gives a worker the most urgent tasks for which it has room (TK3); by an alarm, what one record does not hold. */
export function fill(board: Board, id: string): void {
  const worker = board.worker(id);
  if (worker === undefined) return;
  for (;;) {
    const room = roomOf(worker, board.load(id));
    const next = room <= 0 ? null : nextTask(board, worker, room);
    if (next === null) return;
    if (board.isFull) return board.wake(`fill ${id}`, 0);
    give(board, board.task(next), worker);
  }
}

function give(board: Board, task: Task, worker: Worker): void {
  board.notify(worker.lease, { type: "task.assigned", assignment: assign(board, task, worker, 1) });
}

/** The only place where a task gets a token: it has none when it comes here (TK1). `answered`: how many of the worker's asks that uses up. */
export function assign(board: Board, task: Task, owner: Worker, answered: number): Assignment {
  const { id, cost, input, meta } = task;
  const { worker, lease } = owner;
  const stand = board.stand(id);
  const { queue, attempts, interruptions } = stand;
  const token = board.token();
  const isOffer = interruptions > 0; // TK5
  if (queue !== null) dequeue(board, id, queue);
  if (task.waitMs !== null) board.wake(board.alarmOf("wait", id), null);
  board.move(id, "task.claimed", { worker, token, lease });
  board.setClaim({ lease, token, task: id, worker, cost, key: task.limit?.key ?? null, isVoid: false, isOffer });
  const load = board.load(worker);
  setLoad(board, owner, { ...load, used: load.used + cost, asked: Math.max(0, load.asked - answered) });
  if (task.runMs !== null) board.wake(board.alarmOf("run", id), task.runMs);
  board.note("task.claimed", id, worker);
  const bytes = weigh(input);
  const isLarge = bytes > INLINE_BYTES_MAX;
  board.count(task.type.length + (isLarge ? 0 : bytes) + (meta === null ? 0 : weigh(meta)));
  const attempt = attempts + 1;
  return {
    worker,
    token,
    id,
    type: task.type,
    attempt,
    input: isLarge ? undefined : input,
    cost: cost === 1 ? undefined : cost,
    isLarge: isLarge || undefined,
    isOffer: isOffer || undefined,
    meta: meta ?? undefined,
    queuedMs: owner.isMeasured === true ? queuedMs(stand, board.nowMs) : undefined,
  };
}

function queuedMs({ state, dueMs, sinceMs, attempts, interruptions }: Stand, nowMs: number): number {
  if (attempts + interruptions === 0) return Math.max(0, nowMs - dueMs);
  return state === "waiting" || state === "limited" ? nowMs - sinceMs : 0;
}

/** The handler has ended: its worker has room again, and others with its key may run (TK4). */
export function closeClaim(board: Board, claim: Claim, how: "completed" | "failed" | "left"): void {
  board.deleteClaim(claim);
  // First, so that the next task with this key is among those of which the worker gets the most urgent.
  if (claim.key !== null) freePermit(board, claim.key);
  const worker = board.worker(claim.worker);
  // Another process may have registered by this id since.
  if (worker?.lease !== claim.lease) return;
  const { used, asked, place: before, completed, failed, failedInRow } = board.load(claim.worker);
  const failure = Number(how === "failed");
  refill(board, worker, {
    used: used - claim.cost,
    asked,
    place: before,
    completed: completed + Number(how === "completed"),
    failed: failed + failure,
    failedInRow: how === "completed" ? 0 : failedInRow + failure,
  });
}

/** A worker has more room than before. It joins the idle only if there is nothing for it: mostly it has its next task at once. */
export function refill(board: Board, worker: Worker, load: Load): void {
  board.loads.set(worker.worker, toLoadRow(load, load.place));
  fill(board, worker.worker);
  const filled = board.load(worker.worker);
  if (filled.place === null && roomOf(worker, filled) > 0) setLoad(board, worker, filled);
}

/** A task with this key has ended, or waits no more: the next ones may run. */
export function freePermit(board: Board, key: string): void {
  givePermitBack(board, key);
  placePermitted(board, key);
}

export function placePermitted(board: Board, key: string): void {
  while (!board.isFull) {
    const next = nextPermitted(board, key);
    if (next === null) return;
    place(board, next);
  }
  board.wake(`permit ${key}`, 0);
}
