/**
 * Keeps the order of a sequence between the inbox, where a task waits until the root reads it, and all other tasks (TK14).
 *
 * A task counts from its creator's call. The feeder reads the inbox before a request creates a task of a sequence, and
 * before one that has become due starts. `backlog awaiting inbox` has the due time of each task at the root that waits for
 * such a read. `backlog latest call` has a time before which no further task is placed, so that neither a late commit
 * nor another root's clock puts a task before one that the root has already accepted.
 */
import { admit } from "../limits/admission.js";
import type { Board } from "../board.js";
import type { TaskWish } from "../requests.js";
import { isRate, type Task, type TaskRow } from "../rows.js";
import { type Position, serialLimitOf } from "../sequences.js";
import { SCHEDULES } from "./window.js";

const AWAITING = "backlog awaiting inbox";
const LATEST_CALL = "backlog latest call";
/** A later root without a backlog reads no inbox for a due task, so the task's alarm rings again. */
const AWAIT_MAX_MS = 30_000;
const AWAITING_BATCH = 1_000;

/** Returns when a new task counts as created. `givenMs` is the time of its creator's call, unless that is the asker. */
export function creationMsOf(board: Board, wish: TaskWish, givenMs: number | undefined): number {
  const calledMs = givenMs ?? board.context.facts.calledMs;
  const hasOwnTime = (wish.delayMs ?? 0) > 0 || (wish.debounce ?? null) !== null || "position" in wish;
  if (board.window === null || calledMs === undefined || hasOwnTime || serialLimitOf(wish) === undefined)
    return givenMs ?? board.nowMs;
  placeNoneBefore(board, positionMsOf(board, calledMs));
  return Math.min(latestCallMs(board), board.nowMs);
}

/** Call it when a task takes its place in a sequence. A lane stays sorted only if no later row comes before it. */
export function placeNoneBefore(board: Board, atMs: number): void {
  if (atMs > latestCallMs(board)) board.set(LATEST_CALL, "", atMs);
}

function latestCallMs(board: Board): number {
  return (board.get(LATEST_CALL, "") as number | undefined) ?? 0;
}

/** Returns the position of a task that is due from its creation on. */
export function positionAt(board: Board, createdMs: number): Position {
  return [positionMsOf(board, createdMs), board.token()];
}

/** While the clock is behind the log, the log's time stands in, because that never goes back. */
function positionMsOf({ logMs, nowMs }: Board, atMs: number): number {
  return logMs > nowMs ? logMs : Math.min(atMs, nowMs);
}

/** Whether a new task may be behind rows of the inbox that nothing has read for it: it has a delay, or is a tick. */
export function mustAwaitInbox(board: Board, wish: TaskWish, terms: TaskRow[1], creator: string): boolean {
  if (board.window === null || terms?.position === undefined || "position" in wish) return false;
  return (terms.delayMs ?? 0) > 0 || creator === SCHEDULES;
}

/** The task's timer has fired. A retry keeps its position, and so has no task in the inbox before it. */
export function becomeDue(board: Board, task: Task): void {
  const { id } = task;
  const { attempts, dueMs } = board.stand(id);
  if (board.window === null || attempts > 0 || board.row(id)[1]?.position === undefined) return admit(board, task);
  board.set(AWAITING, id, dueMs);
  board.wake(board.alarmOf("due", id), AWAIT_MAX_MS);
}

export function awaitingInbox(board: Board): readonly string[] {
  const ids: string[] = [];
  for (const [id] of board.entries(AWAITING)) {
    if (ids.length === AWAITING_BATCH) break;
    ids.push(id);
  }
  return ids;
}

/** The inbox has been read since these tasks became due. Some may have started, ended or been debounced meanwhile. */
export function admitAwaiting(board: Board, ids: readonly string[]): void {
  for (const id of ids) {
    if (board.isFull) return; // TK7
    const dueMs = board.get(AWAITING, id);
    board.drop(AWAITING, id);
    const stand = board.has(id) ? board.stand(id) : null;
    if (stand?.state !== "delayed" || stand.attempts > 0 || stand.dueMs !== dueMs) continue;
    board.wake(board.alarmOf("due", id), null);
    admit(board, board.task(id));
  }
}

/** Returns the types that declare a limit of 1 with one of these keys. Null stands for any key. */
export function serialTypes(board: Board, keys: readonly string[] | null): readonly string[] {
  return Array.from(board.context.declared ?? [])
    .filter(([, limits]) =>
      limits.some((limit) => !isRate(limit) && limit.max === 1 && (keys?.includes(limit.key) ?? true)),
    )
    .map(([type]) => type);
}
