/**
 * Gives a type's first declaration to the tasks that SQL has created before it, as in "migrate, then deploy".
 *
 * Such a task has the term `givenOptions`. Those in memory get their new terms before a worker registers, and those in
 * the backlog when their rows are read. A task that has started keeps its terms.
 */
import { withdraw } from "../limits/admission.js";
import { type Board, weigh } from "../board.js";
import { startTask, storedTermsOf } from "../creation.js";
import type { TaskWish } from "../requests.js";
import { countUnfinished } from "../limits/reserve.js";
import { type TaskRow, toTask, toTaskRow } from "../rows.js";
import { leaveSequence } from "../sequences.js";
import { creationMsOf } from "./inbox-order.js";

/** Returns the task's spec with its declared options, or why they reject it. Undefined if no declaration is new to it. */
export function declaredSpecOf(board: Board, id: string, row: TaskRow): TaskWish | string | undefined {
  if (row[1]?.givenOptions === undefined || row[1].retried !== undefined) return undefined;
  // The declaration may move the given `limit` and `rateLimit` into `limits`.
  const { givenOptions, limit: _limit, rateLimit: _rateLimit, ...terms } = row[1];
  const declared = board.context.declare?.(row[0], givenOptions);
  return typeof declared === "object" ? { ...terms, ...declared, id, input: row[6] } : declared;
}

/** Makes the delay in a task's terms one of its given options, so that a later declaration does not undo it. */
export function withGivenDelay(terms: NonNullable<TaskRow[1]>): TaskRow[1] {
  if (terms.givenOptions === undefined) return terms;
  const { runAt: _runAt, ...options } = JSON.parse(terms.givenOptions) as Record<string, unknown>;
  return { ...terms, givenOptions: JSON.stringify({ ...options, delayMs: terms.delayMs }) };
}

/** Returns the row of a task that was created earlier, with the terms of `spec`. */
export function rowWithSpec(board: Board, row: TaskRow, spec: TaskWish): TaskRow {
  const task = toTask(spec.id, row);
  const fromMs = task.delayMs > 0 ? task.createdMs : creationMsOf(board, spec, task.createdMs);
  return toTaskRow(task, storedTermsOf(board, spec, fromMs), null);
}

/** Yields the tasks in memory that have a declaration to get. */
export function* undeclaredTasks(board: Board): Generator<readonly [id: string, spec: TaskWish | string]> {
  const marked: string[] = [];
  for (const [id, row] of board.tasks.entries()) if ((row as TaskRow)[1]?.givenOptions !== undefined) marked.push(id);
  for (const id of marked) {
    if (!board.has(id) || board.end(id) !== undefined) continue;
    const { token, round } = board.stand(id);
    const spec = token === null && round === 0 ? declaredSpecOf(board, id, board.row(id)) : undefined;
    if (spec !== undefined) yield [id, spec];
  }
}

/** Declares as many as fit into one decision. `reject` gets the rows of removed tasks that their declaration forbids. */
export function declareTasks(board: Board, reject: (id: string, row: TaskRow, reason: string) => void): void {
  for (const [id, spec] of undeclaredTasks(board)) {
    const row = board.row(id);
    removeUnstarted(board, id, row);
    if (typeof spec === "string") reject(id, row, spec);
    else {
      const declared = rowWithSpec(board, row, spec);
      startTask(board, toTask(id, declared), declared[1]);
    }
    board.count(weigh(row));
    if (board.isFull) return; // TK7
  }
}

function removeUnstarted(board: Board, id: string, row: TaskRow): void {
  const stand = board.stand(id);
  leaveSequence(board, id, row);
  if (stand.state !== "delayed") withdraw(board, board.task(id), stand);
  board.wake(board.alarmOf(stand.state === "delayed" ? "due" : "wait", id), null);
  board.window?.moved(row, stand.state, null);
  board.remove(id);
  countUnfinished(board, row[0], -1);
}
