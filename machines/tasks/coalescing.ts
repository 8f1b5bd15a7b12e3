/**
 * Debounce and replace. Of the tasks with one type and key, only the newest may start an attempt (TK11).
 *
 * `latest` leads from a type and a key to the newest task while it is unfinished, and `latest ended` while it can be
 * redriven. A task that gets a successor records that in its own row or its end, because it may outlive the successor.
 */
import { type Board, weigh } from "./board.js";
import type { Debounce } from "./requests.js";
import { type Task, type TaskRow, toTask } from "./rows.js";
import { joinSequence } from "./sequences.js";

const LATEST_ENDED = "latest ended";
/** Matches `replacedMessage`, and no message of a cancellation by a user. */
const REPLACED = /^task (?![^]* cancelled it)([^]+) replaced it$/;

export function replacedMessage(successor: string): string {
  return `task ${successor} replaced it`;
}

function keyOf({ type, debounce, replace }: Task): string | null {
  if (debounce !== null) return `debounce\n${type}\n${debounce.key}`;
  return replace === null ? null : `replace\n${type}\n${replace.key}`;
}

/** Returns the unfinished task with the same type and key, if there is one. */
export function earlierOf(board: Board, task: Task): string | undefined {
  const key = keyOf(task);
  return key === null ? undefined : (board.get("latest", key) as string | undefined);
}

/** Returns the newest other task with the same type and key, if it is unfinished or can be redriven. */
export function predecessorOf(board: Board, task: Task): string | undefined {
  const key = keyOf(task);
  if (key === null) return undefined;
  const id = (board.get("latest", key) ?? board.get(LATEST_ENDED, key)) as string | undefined;
  // A stored entry of `latest ended` may name a task that release 0.1.0 has forgotten, or whose id it has reused.
  return id !== undefined && id !== task.id && board.isInMemory(id) && keyOf(board.task(id)) === key ? id : undefined;
}

/** Returns the id of a newer task with the same type and key, or of the tick that replaced it, if there has been one. */
export function successorOf(board: Board, task: Task): string | undefined {
  const marked = board.row(task.id)[1]?.replacedBy;
  if (keyOf(task) === null) return marked;
  const recorded = marked ?? REPLACED.exec(board.end(task.id)?.message ?? "")?.[1];
  if (recorded !== undefined) return recorded;
  // The rows of release 0.1.0 have only the successor that cancels a task.
  const other = predecessorOf(board, task);
  return other !== undefined && board.task(other).createdMs > task.createdMs ? other : undefined;
}

/** Records the successor of a task that is running or has ended. */
export function markReplaced(board: Board, id: string, replacedBy: string): void {
  const [type, terms, ...rest] = board.row(id);
  const row: TaskRow = [type, { ...terms, replacedBy }, ...rest];
  const archived = board.archived(id);
  if (archived === undefined) board.add(id, row);
  else board.dead.set(id, [row, ...archived.slice(1)]);
  board.markChanged(id);
  board.count(weigh(archived ?? row));
}

export function rememberLatest(board: Board, task: Task): void {
  const key = keyOf(task);
  if (key === null) return;
  board.set("latest", key, task.id);
  board.drop(LATEST_ENDED, key);
}

/** Call it when a task has ended. */
export function endLatest(board: Board, task: Task, isRedrivable: boolean): void {
  const key = keyOf(task);
  if (key === null || board.get("latest", key) !== task.id) return;
  board.delete("latest", key);
  if (isRedrivable) board.set(LATEST_ENDED, key, task.id);
}

export function isLatestEnded(board: Board, id: string): boolean {
  const key = board.size(LATEST_ENDED) === 0 ? null : keyOf(board.task(id));
  return key !== null && board.get(LATEST_ENDED, key) === id;
}

/** Call it when an ended task is deleted. */
export function forgetLatest(board: Board, id: string, row: TaskRow): void {
  const key = row[1] === null ? null : keyOf(toTask(id, row));
  if (key !== null && board.get(LATEST_ENDED, key) === id) board.delete(LATEST_ENDED, key);
}

/** Gives a task that no worker has had the newer input, and restarts its delay unless it is due already. */
export function debounceInto(board: Board, id: string, input: unknown, { delayMs, maxDelayMs }: Debounce): void {
  const stand = board.stand(id);
  const [type, terms, by, creator, createdMs, queue] = board.row(id);
  const head = [type, terms, by, creator, createdMs, queue] as const;
  board.add(id, (input === undefined ? head : [...head, input]) satisfies TaskRow);
  board.count(weigh(terms));
  board.note("task.debounced", id, null);
  if (stand.state !== "delayed") return;
  const dueMs = Math.min(board.nowMs + delayMs, board.past(createdMs) + (maxDelayMs ?? Infinity));
  if (dueMs === stand.dueMs) return;
  board.setStand(id, { ...stand, dueMs });
  joinSequence(board, id, board.row(id), board.stand(id));
  board.wakeAt(board.alarmOf("due", id), dueMs);
}
