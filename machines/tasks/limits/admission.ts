/**
 * Flow control: what a due task passes before it is offered to the workers.
 *
 * It passes its limits one by one, and waits for a full one in the lines of `limit-lines.ts`. Meanwhile it is `limited`,
 * and holds no worker slot. A task of a paused type holds no limit, because other types may share its keys.
 */
import { stallGate } from "../backlog/stored-order.js";
import type { Board } from "../board.js";
import { place } from "../claims.js";
import { withDeclaredLimits } from "./declared-limits.js";
import {
  awaitedGate,
  type Gate,
  gateOf,
  isRateGate,
  joinLine,
  keyOfGate,
  leaveLine,
  limitAt,
  linesAt,
  mayDeadlock,
  permitGates,
  plainLine,
  swapPlaces,
} from "./limit-lines.js";
import { isStartedCopy, mayHaveCopy } from "../links/tables.js";
import { findPredecessor } from "../predecessors.js";
import { dequeue, givePermitBack, takePermit } from "../queues.js";
import { returnAllowances, takeAllowance } from "./rate-limits.js";
import type { RateLimit, TaskLimit } from "../requests.js";
import { isRate, limitsOf, type Stand, type Task } from "../rows.js";
import { endTurn, nextTurn } from "./turns.js";
import { waitStartMs } from "../waits.js";

/** How many fair keys a gate passes over because their next tasks are in an overflow. */
const SKIPPED_MAX = 16;
const NO_GATES: readonly Gate[] = [];

/** The task is due: a worker gets it, or it waits. */
export function admit(board: Board, task: Task): void {
  limitWait(board, task);
  passLimits(board, withDeclaredLimits(task, board.context.declared));
}

/** The deadline holds under a new root, too. An assignment takes the alarm back. */
export function limitWait(board: Board, task: Task): void {
  const { id, waitMs } = task;
  if (waitMs === null || mayHaveCopy(board, task) || isStartedCopy(board, task)) return; // LNK1
  board.wakeAt(board.alarmOf("wait", id), waitStartMs(board, task) + waitMs);
}

export function isKeyed({ limit, rateLimit, limits }: Task): boolean {
  return limit !== null || rateLimit !== null || limits !== null;
}

/** Without a fair key or `limits`, a task waits for its `limit` in order of arrival, whatever its priority. */
export function passLimits(board: Board, task: Task): void {
  const { limit, fairKey, limits } = task;
  if (limit === null || fairKey !== null || limits !== null) passGates(board, task, NO_GATES);
  else if (takeInOrder(board, task, limit)) passGates(board, task, [gateOf(limit)]);
  else hold(board, task.id, plainLine(gateOf(limit)));
}

/** Takes a limit, unless an earlier task of the sequence has to (TK14). The gate then finds that task by an alarm. */
function takeInOrder(board: Board, { id, type }: Task, limit: TaskLimit | RateLimit): boolean {
  const gate = gateOf(limit);
  if (usedAt(board, gate) >= limit.max) return false;
  if (board.isPaused(type) || findPredecessor(board, id, gate) === null) return take(board, limit);
  board.wake(gate, 0);
  return false;
}

/** An interrupted task goes on with the permits that it had, unless its type is paused. */
export function passAgain(board: Board, task: Task): void {
  passGates(board, task, permitGates(task));
}

/** Takes the limits that the task does not hold yet, and waits at the first that is full or has others waiting. */
function passGates(board: Board, task: Task, passed: readonly Gate[]): void {
  if (!isKeyed(task)) return place(board, task);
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

/** Lets the tasks that wait at a gate through, in turns (TK12). */
export function placeInTurns(board: Board, gate: Gate): void {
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
    const held = leaveLine(board, next, gate);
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

/** A task that has passed its limits will not start after all. */
export function releaseLimits(board: Board, task: Task): void {
  if (isKeyed(task)) freeGates(board, limitsOf(task).map(gateOf));
}

/** Removes a task that ends while it is `waiting` or `limited` from wherever it waits. */
export function withdraw(board: Board, task: Task, { state, queue }: Stand): void {
  const { id, type } = task;
  if (queue !== null) dequeue(board, id, queue);
  if (state === "waiting") return releaseLimits(board, task);
  if (board.drop(`parked ${type}`, id)) return;
  const gate = awaitedGate(board, task);
  if (gate === undefined) return;
  const held = leaveLine(board, task, gate);
  placeInTurns(board, gate);
  freeGates(board, held);
}

/** A task with this key has ended, or waits no more: the next ones may run. */
export function freePermit(board: Board, key: string): void {
  givePermitBack(board, key);
  placeInTurns(board, `permit ${key}`);
}

export function freeAllowances(board: Board, key: string, count: number): void {
  returnAllowances(board, key, count);
  placeInTurns(board, `throttle ${key}`);
}
