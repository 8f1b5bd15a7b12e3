/**
 * What stops a worker in the middle of a task is a task itself, for whoever has the capabilities that remove it: helpers are found, tried again
 * and explained as all workers are. `blocks` leads from such a task to the one that is blocked, `blockers` back, with what it is about.
 */
import { ownClaim } from "./attempts.js";
import type { Board } from "./board.js";
import { createTask } from "./creation.js";
import { refuseBlocker, staleToken } from "./refusals.js";
import type { RequestOf, TaskOutcome } from "./requests.js";

export function reportBlocker(board: Board, request: RequestOf<"task.block">): TaskOutcome {
  const claim = ownClaim(board, request);
  if (claim === undefined || claim.isVoid) return { refusal: staleToken(request.token) };
  const refusal = refuseBlocker(board, claim.task);
  if (refusal !== null) return { refusal };
  const created = createTask(board, request.task, claim.worker);
  if ("refusal" in created || created.type !== "task.created") return created;
  const about = { blocker: request.task.id, message: request.message };
  board.note("blocker.reported", claim.task, claim.worker, about);
  board.set("blocks", about.blocker, claim.task);
  board.set("blockers", claim.task, [...board.blockers(claim.task), about]);
  return created;
}
