/** Creates the tasks that reach the root some time after their creator's call. Their `waitMs` has been running since. */
import { spokenDuration } from "../state/spoken-duration.js";
import { isKeyed } from "./limits/admission.js";
import { rowByKey } from "./backlog/outbox.js";
import type { Board } from "./board.js";
import { addTask, createTask, idOfKey, type Origin } from "./creation.js";
import { endEarly } from "./ends.js";
import { findTask } from "./reading/find-task.js";
import type { TaskOutcome, TaskWish } from "./requests.js";
import { termsOf, toTask } from "./rows.js";
import { CREATED } from "./reading/short-forms.js";
import { findSpent } from "./spent-ids.js";

export function dueMsAfter(wish: TaskWish, createdMs: number): number {
  return Math.max(wish.runAtMs ?? 0, createdMs + (wish.debounce?.delayMs ?? wish.delayMs ?? 0));
}

/** As `createTask`, but a task that has waited too long already expires without starting. */
export function createLate(board: Board, wish: TaskWish, origin: Origin): TaskOutcome {
  const expiresMs = dueMsAfter(wish, origin.createdMs) + (wish.waitMs ?? Infinity);
  if (expiresMs <= board.nowMs && !isKnown(board, wish)) return addExpired(board, wish, origin);
  const outcome = createTask(board, wish, null, origin);
  const isCreated = !("refusal" in outcome) && outcome.type === "task.created";
  if (isCreated && expiresMs < Infinity) expireAt(board, wish.id, expiresMs);
  return outcome;
}

/** Does nothing for a task in the backlog, which counts `waitMs` from the due time by itself. */
function expireAt(board: Board, id: string, expiresMs: number): void {
  const state = board.has(id) ? board.stand(id).state : undefined;
  if (state === "waiting" || state === "limited") board.wakeAt(board.alarmOf("wait", id), expiresMs);
}

export function isKnown(board: Board, { id, idempotencyKey: key }: TaskWish): boolean {
  if (findTask(board, id).place !== "absent" || findSpent(board, id, key ?? null) !== undefined) return true;
  return typeof key === "string" && (idOfKey(board, key) ?? rowByKey(board, key)) !== undefined;
}

function addExpired(board: Board, wish: TaskWish, { by, creator, createdMs }: Origin): TaskOutcome {
  const terms = termsOf(wish);
  const task = toTask(wish.id, [wish.type, terms, by, creator, createdMs, null, wish.input]);
  addTask(board, task, terms, null);
  board.note("task.created", task.id, null);
  // A waiting task would give back permits that this one never took.
  board.move(task.id, isKeyed(task) ? "task.limited" : "task.queued");
  endEarly(board, task.id, {
    state: "expired",
    message: `it reached the queue after its ${spokenDuration(task.waitMs ?? 0)} (waitMs)`,
  });
  return CREATED;
}
