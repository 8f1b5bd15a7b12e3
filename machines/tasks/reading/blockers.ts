/**
 * What stops a worker is a task itself, for whoever has the capabilities that remove it: helpers are found, tried again
 * and explained as all workers are. `blocks` leads from such a task to the one that is blocked ("" for none), `blockers` back, with what it is about.
 */
import { ownClaim, ownWorker } from "../attempts.js";
import type { Board } from "../board.js";
import { createTask } from "../creation.js";
import { refuseBlocker, staleToken, unknownWorker } from "../refusals.js";
import type { RequestOf, TaskOutcome } from "../requests.js";

export function reportBlocker(board: Board, request: RequestOf<"task.block">): TaskOutcome {
  const claim = ownClaim(board, request);
  if (claim === undefined || claim.isVoid) return { refusal: staleToken(request.token) };
  const refusal = refuseBlocker(board, claim.task);
  return refusal === null ? callHelp(board, request, claim) : { refusal };
}

export function reportWorkerBlocker(board: Board, request: RequestOf<"worker.block">): TaskOutcome {
  const { worker } = request;
  if (ownWorker(board, worker) === null) return { refusal: unknownWorker(worker) };
  return callHelp(board, request, { worker, task: null });
}

function callHelp(
  board: Board,
  request: RequestOf<"task.block" | "worker.block">,
  { worker, task }: { readonly worker: string; readonly task: string | null },
): TaskOutcome {
  const created = createTask(board, request.task, worker);
  if ("refusal" in created || created.type !== "task.created") return created;
  const about = { blocker: request.task.id, message: request.message };
  board.note("blocker.reported", task, worker, about);
  board.set("blocks", about.blocker, task ?? "");
  if (task !== null) board.set("blockers", task, [...board.blockers(task), about]);
  return created;
}
