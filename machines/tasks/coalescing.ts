/** Debounce and replace: `latest` leads from a task type and a key to the newest unfinished task that has them. */
import { type Board, weigh } from "./board.js";
import type { Debounce } from "./requests.js";
import type { Task, TaskRow } from "./rows.js";

function keyOf({ type, debounce, replace }: Task): string | null {
  if (debounce !== null) return `debounce\n${type}\n${debounce.key}`;
  return replace === null ? null : `replace\n${type}\n${replace.key}`;
}

/** Returns the unfinished task with the same type and key, if there is one. */
export function earlierOf(board: Board, task: Task): string | undefined {
  const key = keyOf(task);
  return key === null ? undefined : (board.get("latest", key) as string | undefined);
}

export function rememberLatest(board: Board, task: Task): void {
  const key = keyOf(task);
  if (key !== null) board.set("latest", key, task.id);
}

export function forgetLatest(board: Board, task: Task): void {
  const key = keyOf(task);
  if (key !== null && board.get("latest", key) === task.id) board.delete("latest", key);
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
  board.wakeAt(board.alarmOf("due", id), dueMs);
}
