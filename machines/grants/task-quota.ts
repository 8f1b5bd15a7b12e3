/**
 * Counts a confined child's tasks against its quota, so that one child cannot fill the queue. A task counts for the
 * node that has created it, with its input and its terms, while it is unfinished or a link holds it.
 */
import type { Refusal } from "../state/log-machine.js";
import { bytesInBacklog, confinedIds, creatorInBacklog, forgetConfined } from "../tasks/backlog/confined-tasks.js";
import { type Board, weigh } from "../tasks/board.js";
import { earlierOf } from "../tasks/coalescing.js";
import { storedTermsOf } from "../tasks/creation.js";
import { holdOf } from "../tasks/holds.js";
import { isKnown } from "../tasks/late-arrivals.js";
import type { TaskWish } from "../tasks/requests.js";
import { termsOf, toTask } from "../tasks/rows.js";
import type { Access } from "./access.js";
import type { ItemChanges, Items } from "./quotas.js";

/** Counts what a creation adds, or rejects it. A repeated creation finds its task even in a full quota. */
export function admitCreation(access: Access, board: Board, task: TaskWish): Refusal | null {
  return isKnown(board, task) ? null : access.admit(unfinishedIn(board), changesOfCreation(board, task));
}

/** Counts a task that replaces no other, or rejects it. */
export function admitTask(access: Access, board: Board, task: TaskWish): Refusal | null {
  return access.admit(unfinishedIn(board), new Map([[task.id, bytesOfWish(task)]]));
}

export function bytesOfWish(task: TaskWish): number {
  return weigh(task.input) + weigh(termsOf(task));
}

/** Predicts what `createTask` does with a task that it does not know: the new size of each task, or null if it ends. */
function changesOfCreation(board: Board, wish: TaskWish): ItemChanges {
  const changes = new Map<string, number | null>();
  const earlier = earlierOfWish(board, wish);
  if (earlier === undefined) return changes.set(wish.id, bytesOfWish(wish));
  const { state, token } = board.stand(earlier);
  const [, earlierTerms] = board.row(earlier);
  const isDebounced = (wish.debounce ?? null) !== null && token === null;
  if (isDebounced) return changes.set(earlier, weigh(wish.input) + weigh(earlierTerms));
  const goesOn = state === "running" && wish.replace?.cancelsRunning !== true;
  if (!goesOn && holdOf(board, earlier) === undefined) changes.set(earlier, null);
  // Both tasks are weighed as they are stored. Otherwise each could outgrow the last by the terms that the root adds.
  return changes.set(wish.id, weigh(wish.input) + weigh(storedTermsOf(board, wish, board.nowMs)));
}

/** Returns the unfinished task with the same key of `debounce` or `replace`. */
function earlierOfWish(board: Board, wish: TaskWish): string | undefined {
  if ((wish.debounce ?? wish.replace ?? null) === null) return undefined;
  return earlierOf(board, toTask(wish.id, [wish.type, termsOf(wish), "", "", 0, null]));
}

/** A recount loads no rows of the backlog, so `confined-tasks.ts` keeps the creator and the size of each. */
function unfinishedIn(board: Board): Items {
  return {
    kind: "unfinished tasks",
    names: () => new Set([...idsIn(board.tasks), ...idsIn(board.holds), ...confinedIds(board)]),
    pathOf: (id) => {
      const path = board.has(id) ? creatorInMemory(board, id) : creatorInBacklog(board, id);
      if (path === null) forgetConfined(board, id);
      return path;
    },
    bytesOf: (id) => (board.has(id) ? bytesInMemory(board, id) : bytesInBacklog(board, id)),
  };
}

function idsIn(table: Board["tasks"]): readonly string[] {
  return Array.from(table.entries(), ([id]) => id);
}

/** A link's copy takes memory until it is released, even if it has ended. */
function creatorInMemory(board: Board, id: string): string | null {
  const counts = board.endRow(id) === undefined || holdOf(board, id) !== undefined;
  return counts ? toTask(id, board.row(id)).by : null;
}

function bytesInMemory(board: Board, id: string): number {
  const [, terms, , , , , input] = board.row(id);
  return weigh(input) + weigh(terms);
}
