/** Deletes an ended task on request, before its retention is over. */
import type { Board } from "./board.js";
import { holdOf } from "./holds.js";
import { stillAwaited, unfinished } from "./refusals.js";
import type { RequestOf, TaskOutcome } from "./requests.js";
import { forgetTask } from "./limits/retention.js";
import { freeId } from "./spent-ids.js";

export function deleteTask(board: Board, { task: id, reason, by }: RequestOf<"task.delete">): TaskOutcome {
  if (!board.has(id)) return { type: "task.deleted", existed: freeId(board, id) };
  if (board.end(id) === undefined) return { refusal: unfinished(id, board.stand(id).state) };
  const hold = holdOf(board, id);
  const link = board.row(id)[1]?.link;
  if (hold !== undefined && link !== undefined)
    return { refusal: stillAwaited(id, `its original at the link of ${link}`, "wait until that link is connected") };
  if (hold !== undefined) {
    const actor = board.row(id)[1]?.actor;
    const owner = `the actor ${actor === undefined ? hold[1] : `${actor.kind} ${actor.id}`}`;
    return { refusal: stillAwaited(id, owner, "let the actor leave its state, or delete the actor") }; // HTK2
  }
  forgetTask(board, id);
  freeId(board, id);
  board.note("task.deleted", id, null, {
    message: `${board.actor(by)} deleted it${reason === "" ? "" : `: ${reason}`}`,
  });
  return { type: "task.deleted", existed: true };
}
