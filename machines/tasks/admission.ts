/**
 * Flow control: what a due task passes before it is offered to the workers.
 *
 * It first takes a permit of its concurrency limit, then an allowance of its rate limit. While it lacks one it is
 * `limited`, and holds no worker slot. A task of a paused type holds neither, because other types may share its keys.
 */
import type { Board } from "./board.js";
import { place } from "./claims.js";
import { dequeue, givePermitBack, nextPermitted, takePermit } from "./queues.js";
import { nextThrottled, returnAllowances, takeAllowance, throttledTable } from "./rate-limits.js";
import type { Stand, Task } from "./rows.js";

/** The task is due: a worker gets it, or it waits. */
export function admit(board: Board, task: Task): void {
  passLimits(board, task);
  limitWait(board, task);
}

export function limitWait(board: Board, { id, waitMs }: Task): void {
  if (waitMs !== null && board.stand(id).state !== "running") board.wakeAfter(board.alarmOf("wait", id), waitMs);
}

export function isKeyed({ limit, rateLimit }: Task): boolean {
  return limit !== null || rateLimit !== null;
}

export function passLimits(board: Board, task: Task): void {
  if (task.limit !== null && !takePermit(board, task.limit)) hold(board, task.id, `limited ${task.limit.key}`);
  else if (!isKeyed(task) || !board.isPaused(task.type)) passRateLimit(board, task);
  else parkPermitted(board, task);
}

/** The task has a permit if it needs one. */
export function passRateLimit(board: Board, task: Task): void {
  const { rateLimit } = task;
  if (rateLimit === null) return place(board, task);
  const table = throttledTable(rateLimit.key);
  if (board.size(table) === 0 && takeAllowance(board, rateLimit)) place(board, task);
  else hold(board, task.id, table);
}

function hold(board: Board, id: string, table: string): void {
  board.set(table, id, true);
  if (board.stand(id).state !== "limited") board.move(id, "task.limited");
}

/** Sets a task aside until its type is resumed. The caller gives back what the task holds. */
export function park(board: Board, { id, type }: Task): void {
  const { queue } = board.stand(id);
  if (queue !== null) dequeue(board, id, queue);
  hold(board, id, `parked ${type}`);
}

/** The permit was taken a moment ago, so giving it back unblocks no other task. */
function parkPermitted(board: Board, task: Task): void {
  if (task.limit !== null) givePermitBack(board, task.limit.key);
  park(board, task);
}

/** A task that has passed its limits will not start after all. */
export function releaseLimits(board: Board, { limit, rateLimit }: Task): void {
  if (rateLimit !== null) freeAllowances(board, rateLimit.key, 1);
  if (limit !== null) freePermit(board, limit.key);
}

/** Removes a task that ends while it is `waiting` or `limited` from wherever it waits. */
export function withdraw(board: Board, task: Task, { state, queue }: Stand): void {
  const { id, type, limit, rateLimit } = task;
  if (queue !== null) dequeue(board, id, queue);
  if (state === "waiting") return releaseLimits(board, task);
  if (board.drop(`parked ${type}`, id)) return;
  if (rateLimit !== null && board.drop(throttledTable(rateLimit.key), id)) {
    placeThrottled(board, rateLimit.key);
    if (limit !== null) freePermit(board, limit.key);
  } else if (limit !== null) {
    board.delete(`limited ${limit.key}`, id);
    placePermitted(board, limit.key);
  }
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
    if (board.isPaused(next.type)) parkPermitted(board, next);
    else passRateLimit(board, next);
  }
  board.wake(`permit ${key}`, 0);
}

export function freeAllowances(board: Board, key: string, count: number): void {
  returnAllowances(board, key, count);
  placeThrottled(board, key);
}

export function placeThrottled(board: Board, key: string): void {
  while (!board.isFull) {
    const next = nextThrottled(board, key);
    if (next === null) return;
    if (!board.isPaused(next.type)) place(board, next);
    else {
      returnAllowances(board, key, 1);
      park(board, next);
      if (next.limit !== null) freePermit(board, next.limit.key);
    }
  }
  board.wake(`throttle ${key}`, 0);
}
