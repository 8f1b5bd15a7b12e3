/**
 * Tasks that a durable actor or a workflow step has started, and whether that owner still waits for them.
 *
 * An actor waits for as long as it holds the task. A step waits until the task ends: its next attempt is a new task.
 */
import { ADVICE } from "../state/remedies.js";
import type { Board } from "./board.js";
import type { TaskSummary } from "./reading/descriptions.js";
import { holdOf } from "./holds.js";
import type { TaskRefusal } from "./refusals.js";
import { roundOfRow, type TaskRow } from "./rows.js";

/** The orchestrators of every release give a step's task such a type and id: see `taskTypeOf` and `attemptId`. */
const STEP_TYPE = "step:";
const STEP_ID = /\.[\w-]{12}$/;

/** Whether a workflow step may have given a task this id. */
export function isStepId(id: string): boolean {
  return STEP_ID.test(id);
}

/** Whether a workflow step has created the task with this id and type. */
export function isStepTask(id: string, type: string): boolean {
  return type.startsWith(STEP_TYPE) && isStepId(id);
}

/** Returns undefined for a task without an owner. The task may be in the backlog. */
export function ownerOf(board: Board, id: string, row: TaskRow): Pick<TaskSummary, "actor" | "isAwaited"> | undefined {
  const actor = row[1]?.actor;
  if (actor !== undefined) return { actor, isAwaited: holdOf(board, id) !== undefined };
  if (!isStepTask(id, row[0])) return undefined;
  if (!board.has(id)) return { isAwaited: roundOfRow(row) === 0 };
  return { isAwaited: board.end(id) === undefined && board.stand(id).round === 0 };
}

/** Whether the task has ended, and its owner has taken the outcome or no longer wants it. */
export function isGivenUp(board: Board, id: string): boolean {
  return board.endRow(id) !== undefined && ownerOf(board, id, board.row(id))?.isAwaited === false;
}

/** Returns why an ended task must not run again, or null. */
export function refuseGivenUp(board: Board, id: string): TaskRefusal | null {
  const link = board.row(id)[1]?.link;
  if (link !== undefined) return isCopy(id, link);
  const { actor, isAwaited } = ownerOf(board, id, board.row(id)) ?? {};
  if (isAwaited !== false) return null;
  const owner = actor === undefined ? "its workflow step" : `the actor ${actor.kind} ${actor.id}`;
  const remedy = actor === undefined ? `: retry the run instead${ADVICE.orForce}` : `${ADVICE.force} to run it anyway`;
  const message = `task ${id} cannot be retried, because ${owner} no longer waits for it${remedy}`;
  return { code: "GIVEN_UP", message, details: { id } };
}

/** The original would stay dead, and its own retry could then repeat the work. */
function isCopy(id: string, link: string): TaskRefusal {
  const remedy = `retry its original at the other end of that link instead${ADVICE.orForce}`;
  const message = `task ${id} cannot be retried, because it is a copy from the link of ${link}: ${remedy}`;
  return { code: "GIVEN_UP", message, details: { id } };
}
