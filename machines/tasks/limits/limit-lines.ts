/**
 * Where a task waits for one of its limits.
 *
 * A gate names a limit by its kind and key. `lines <gate>` has its lines (see `turns.ts`), one for each priority. A task
 * keeps the gates that it has passed while it waits at the next: `at gate` has both for each task. `awaits <gate>` counts,
 * by the gate at which they wait, the tasks that hold a gate. That graph has no cycle (TK13).
 *
 * Each gate has one more line, its plain line, which ignores priority. `limited <key>` has the tasks that wait for their
 * `limit` and have no fair key. `throttled <key>` has those that release 0.4.0 has queued for their `rateLimit`.
 */
import { type Board, weigh } from "../board.js";
import type { RateLimit, TaskLimit } from "../requests.js";
import { type Gate, gateOf, isRate, limitsOf, type Task } from "../rows.js";
import { countTurns, joinTurns, leaveTurns, type LineCounts } from "./turns.js";

export { type Gate, gateOf };

export type GateWait = readonly [gate: Gate, held: readonly Gate[]];

const AT_GATE = "at gate";

export function keyOfGate(gate: Gate): string {
  return gate.slice(gate.indexOf(" ") + 1);
}

export function isRateGate(gate: Gate): boolean {
  return gate.startsWith("throttle ");
}

/** The task must have a limit with this gate. */
export function limitAt(task: Task, gate: Gate): TaskLimit | RateLimit {
  return limitsOf(task).find((limit) => gateOf(limit) === gate) as TaskLimit | RateLimit;
}

export function gateWaitOf(board: Board, id: string): GateWait | undefined {
  return board.get(AT_GATE, id) as GateWait | undefined;
}

export function lineOf({ priority, fairKey }: Task, gate: Gate): string {
  return `line ${priority} ${fairKey !== null} ${gate}`;
}

export function plainLine(gate: Gate): string {
  return `${isRateGate(gate) ? "throttled" : "limited"} ${keyOfGate(gate)}`;
}

export function permitGates(task: Task): readonly Gate[] {
  return limitsOf(task)
    .filter((limit) => !isRate(limit))
    .map(gateOf);
}

export function isWaitingAt(board: Board, id: string, gate: Gate): boolean {
  return gateWaitOf(board, id)?.[0] === gate || board.get(plainLine(gate), id) !== undefined;
}

/** Returns the gate in one of whose lines the task waits. */
export function awaitedGate(board: Board, task: Task): Gate | undefined {
  return limitsOf(task)
    .map(gateOf)
    .find((gate) => isWaitingAt(board, task.id, gate));
}

/** Whether the task `id` has the same list of `limits` as `other`, and waits at one that comes before this gate. */
export function isWaitingBefore(board: Board, id: string, gate: Gate, other: string): boolean {
  const [at] = gateWaitOf(board, id) ?? [];
  if (at === undefined) return false;
  const limits = limitsOf(board.task(id));
  const gates = limits.map(gateOf);
  return gates.indexOf(at) < gates.indexOf(gate) && JSON.stringify(limits) === JSON.stringify(board.task(other).limits);
}

/** Returns how many tasks wait at the gate. */
export function countAt(board: Board, gate: Gate): number {
  return linesAt(board, gate).reduce((sum, line) => sum + board.size(line), 0);
}

/** As `countTurns`, for the line in which this task would wait at the gate. */
export function countInLine(board: Board, task: Task, gate: Gate): LineCounts {
  const line = lineOf(task, gate);
  if (task.fairKey !== null) return countTurns(board, line, task.fairKey);
  return { own: board.size(line) + board.size(plainLine(gate)), others: 0 };
}

/** Those in which tasks wait. */
export function linesAt(board: Board, gate: Gate): readonly string[] {
  const plain = plainLine(gate);
  const lines = board.size(plain) === 0 ? [] : [plain];
  if (board.size(AT_GATE) > 0) for (const [line] of board.entries(`lines ${gate}`)) lines.push(line);
  return lines;
}

/** Returns the first of the task's limits for which tasks wait. */
export function contendedLimitOf(board: Board, task: Task): TaskLimit | RateLimit | undefined {
  return limitsOf(task).find((limit) => linesAt(board, gateOf(limit)).length > 0);
}

export function joinLine(board: Board, task: Task, wait: GateWait): void {
  const [gate] = wait;
  const line = lineOf(task, gate);
  if (board.size(line) === 0) board.set(`lines ${gate}`, line, true);
  if (task.fairKey === null) board.set(line, task.id, true);
  else joinTurns(board, line, task.id, task.fairKey);
  board.set(AT_GATE, task.id, wait);
  board.count(weigh(wait));
  countWait(board, wait, 1);
}

/** Returns the gates that the task holds. */
export function leaveLine(board: Board, task: Task, gate: Gate): readonly Gate[] {
  const wait = gateWaitOf(board, task.id);
  const line = wait === undefined ? plainLine(gate) : lineOf(task, gate);
  leaveTurns(board, line, task.id);
  board.delete(line, task.id);
  if (wait === undefined) return isRateGate(gate) ? permitGates(task) : [];
  if (board.size(line) === 0) board.delete(`lines ${gate}`, line);
  board.delete(AT_GATE, task.id);
  countWait(board, wait, -1);
  return wait[1];
}

/** Two tasks with the same limits exchange their gates and what they hold. The graph stays as it is (TK13). */
export function swapPlaces(board: Board, one: Task, other: Task): void {
  const oneWait = gateWaitOf(board, one.id) as GateWait;
  const otherWait = gateWaitOf(board, other.id) as GateWait;
  leaveLine(board, one, oneWait[0]);
  leaveLine(board, other, otherWait[0]);
  joinLine(board, one, otherWait);
  joinLine(board, other, oneWait);
}

function countWait(board: Board, [gate, held]: GateWait, change: number): void {
  for (const each of held) {
    const count = Number(board.get(`awaits ${each}`, gate) ?? 0) + change;
    board.set(`awaits ${each}`, gate, count === 0 ? undefined : count);
  }
}

/** Whether this wait could close a cycle. Tasks in `throttled <key>` may hold a permit that the graph does not show. */
export function mayDeadlock(board: Board, [gate, held]: GateWait): boolean {
  if (held.length === 0) return false;
  if (held.some((each) => isRateGate(each) && board.size(plainLine(each)) > 0)) return true;
  const reached = new Set<string>([gate]);
  for (const from of reached) for (const [to] of board.entries(`awaits ${from}`)) reached.add(to);
  return held.some((each) => reached.has(each));
}
