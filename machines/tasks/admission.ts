/**
 * Flow control: what a due task passes before it is offered to the workers.
 *
 * It first takes a permit of its concurrency limit, then an allowance of its rate limit. While it lacks one it is
 * `limited`, and holds no worker slot. A task of a paused type holds neither, because other types may share its keys.
 *
 * A task with a fair key or with `limits` passes its limits one by one, and waits in the lines of `limit-lines.ts`.
 */
import { stallGate } from "./backlog/stored-order.js";
import type { Board } from "./board.js";
import { place } from "./claims.js";
import { withDeclaredLimits } from "./declared-limits.js";
import {
  type Gate,
  gateOf,
  gateWaitOf,
  hasLines,
  isHeldInLine,
  isRateGate,
  joinLine,
  keyOfGate,
  leaveLine,
  limitAt,
  linesAt,
  mayDeadlock,
  swapPlaces,
} from "./limit-lines.js";
import { findPredecessor } from "./predecessors.js";
import { dequeue, givePermitBack, takePermit } from "./queues.js";
import { nextThrottled, returnAllowances, takeAllowance, throttledTable } from "./rate-limits.js";
import type { RateLimit, TaskLimit } from "./requests.js";
import { isRate, limitsOf, type Stand, type Task, usesFairness } from "./rows.js";
import { endTurn, nextTurn } from "./turns.js";
import { waitStartMs } from "./waits.js";

/** How many fair keys a gate passes over because their next tasks are in an overflow. */
const SKIPPED_MAX = 16;

/** The task is due: a worker gets it, or it waits. */
export function admit(board: Board, task: Task): void {
  limitWait(board, task);
  passLimits(board, withDeclaredLimits(task, board.context.declared));
}

/** The deadline holds under a new root, too. An assignment takes the alarm back. */
export function limitWait(board: Board, task: Task): void {
  const { id, waitMs } = task;
  if (waitMs !== null) board.wakeAt(board.alarmOf("wait", id), waitStartMs(board, task) + waitMs);
}

export function isKeyed({ limit, rateLimit, limits }: Task): boolean {
  return limit !== null || rateLimit !== null || limits !== null;
}

export function passLimits(board: Board, task: Task): void {
  if (usesFairness(task) && isKeyed(task)) passGates(board, task, []);
  else if (task.limit !== null && !takeInOrder(board, task, task.limit))
    hold(board, task.id, `limited ${task.limit.key}`);
  else if (!isKeyed(task) || !board.isPaused(task.type)) passRateLimit(board, task);
  else parkPermitted(board, task);
}

/** Takes a limit, unless an earlier task of the sequence has to (TK14). The gate then finds that task by an alarm. */
function takeInOrder(board: Board, { id, type }: Task, limit: TaskLimit | RateLimit): boolean {
  const gate = gateOf(limit);
  if (usedAt(board, gate) >= limit.max) return false;
  if (board.isPaused(type) || findPredecessor(board, id, gate) === null) return take(board, limit);
  board.wake(gate, 0);
  return false;
}

/** The task has a permit if it needs one. */
function passRateLimit(board: Board, task: Task): void {
  const { rateLimit } = task;
  if (rateLimit === null) return place(board, task);
  const gate = gateOf(rateLimit);
  // TK13: `throttled` would hide that this task holds a permit.
  if (hasLines(board, gate) || isHeldInLine(board, gate)) return passGates(board, task, permitGates(task));
  const table = throttledTable(rateLimit.key);
  if (board.size(table) === 0 && takeAllowance(board, rateLimit)) place(board, task);
  else hold(board, task.id, table);
}

/** An interrupted task goes on with the permits that it had, unless its type is paused. */
export function passAgain(board: Board, task: Task): void {
  if (isKeyed(task) && (usesFairness(task) || board.isPaused(task.type))) passGates(board, task, permitGates(task));
  else passRateLimit(board, task);
}

function permitGates(task: Task): readonly Gate[] {
  return limitsOf(task)
    .filter((limit) => !isRate(limit))
    .map(gateOf);
}

/** Takes the limits that the task does not hold yet, and waits at the first that is full or has others waiting. */
function passGates(board: Board, task: Task, passed: readonly Gate[]): void {
  if (board.isPaused(task.type)) {
    park(board, task);
    return freeGates(board, passed);
  }
  const held = [...passed];
  for (const limit of limitsOf(task)) {
    const gate = gateOf(limit);
    if (held.includes(gate)) continue;
    if (linesAt(board, gate).length > 0 || !takeInOrder(board, task, limit)) return waitAt(board, task, gate, held);
    held.push(gate);
  }
  place(board, task);
}

function waitAt(board: Board, task: Task, gate: Gate, held: readonly Gate[]): void {
  const mustYield = mayDeadlock(board, [gate, held]); // TK13
  const isBehindOthers = linesAt(board, gate).length > 0;
  joinLine(board, task, [gate, mustYield ? [] : held]);
  markLimited(board, task.id);
  if (mustYield) freeGates(board, held);
  // The task may now be the first, and have a higher `max` than the one before.
  if (isBehindOthers && limitAt(task, gate).max > usedAt(board, gate)) board.wake(gate, 0);
}

export function usedAt(board: Board, gate: Gate): number {
  return Number(board.get(isRateGate(gate) ? "allowances" : "permits", keyOfGate(gate)) ?? 0);
}

function take(board: Board, limit: TaskLimit | RateLimit): boolean {
  return isRate(limit) ? takeAllowance(board, limit) : takePermit(board, limit);
}

/** The last one first, so that it goes to a task that already waits for it. */
function freeGates(board: Board, gates: readonly Gate[]): void {
  for (const gate of gates.toReversed()) {
    if (isRateGate(gate)) freeAllowances(board, keyOfGate(gate), 1);
    else freePermit(board, keyOfGate(gate));
  }
}

/** Lets tasks through a gate that has lines, in turns (TK12). */
function placeInTurns(board: Board, gate: Gate): void {
  let skipped = 0;
  while (!board.isFull) {
    const turn = nextTurn(board, linesAt(board, gate));
    if (turn === null) return;
    const next = letThrough(board, gate, turn.task);
    if (next === "closed" || (next === "skipped" && ++skipped > SKIPPED_MAX)) return;
    if (next === "changed") continue;
    if (next === "skipped") {
      endTurn(board, turn);
      continue;
    }
    const held = leaveLine(board, next, gate) ?? (isRateGate(gate) ? permitGates(next) : []);
    endTurn(board, turn);
    passGates(board, next, board.isPaused(next.type) ? held : [...held, gate]);
  }
  board.wake(gate, 0);
}

/**
 * Gives the gate's limit to the task `id`, or to the first of its sequence instead (TK14), and returns that task. A task
 * of a paused type is returned without the limit. After `changed`, look at the gate again. After `skipped`, the sequence
 * has a long wait, and others may go.
 */
function letThrough(board: Board, gate: Gate, id: string): Task | "closed" | "changed" | "skipped" {
  const task = board.task(id);
  if (board.isPaused(task.type)) return task;
  if (usedAt(board, gate) >= limitAt(task, gate).max) return "closed";
  const earlier = findPredecessor(board, id, gate);
  if (earlier?.sort === "stored") {
    stallGate(board, gate, earlier);
    return earlier.isOverflow ? "skipped" : "closed";
  }
  const next = earlier === null ? task : board.task(earlier.id);
  if (earlier === null || earlier.sort === "inLine") return take(board, limitAt(next, gate)) ? next : "closed";
  if (earlier.sort === "late") admitLate(board, next);
  else swapPlaces(board, next, task);
  return "changed";
}

/** Does now what the task's timer, or the resume of its type, is about to do. */
function admitLate(board: Board, task: Task): void {
  if (board.drop(`parked ${task.type}`, task.id)) return passLimits(board, task);
  board.wake(board.alarmOf("due", task.id), null);
  admit(board, task);
}

function hold(board: Board, id: string, table: string): void {
  board.set(table, id, true);
  markLimited(board, id);
}

function markLimited(board: Board, id: string): void {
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
export function releaseLimits(board: Board, task: Task): void {
  if (isKeyed(task)) freeGates(board, limitsOf(task).map(gateOf));
}

/** Removes a task that ends while it is `waiting` or `limited` from wherever it waits. */
export function withdraw(board: Board, task: Task, { state, queue }: Stand): void {
  const { id, type, limit, rateLimit } = task;
  if (queue !== null) dequeue(board, id, queue);
  if (state === "waiting") return releaseLimits(board, task);
  if (board.drop(`parked ${type}`, id)) return;
  const wait = gateWaitOf(board, id);
  if (wait !== undefined) {
    const [gate, held] = wait;
    leaveLine(board, task, gate);
    placeInTurns(board, gate);
    freeGates(board, held);
  } else if (rateLimit !== null && board.drop(throttledTable(rateLimit.key), id)) {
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
    if (hasLines(board, `permit ${key}`)) return placeInTurns(board, `permit ${key}`);
    const first = board.table(`limited ${key}`).first();
    const next = first === undefined ? "closed" : letThrough(board, `permit ${key}`, first);
    if (next === "closed" || next === "skipped") return;
    if (next === "changed") continue;
    board.delete(`limited ${key}`, next.id);
    if (board.isPaused(next.type)) park(board, next);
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
    if (hasLines(board, `throttle ${key}`)) return placeInTurns(board, `throttle ${key}`);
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
