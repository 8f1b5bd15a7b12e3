/** How tasks end or are tried again. */
import { type Board, weigh } from "./board.js";
import { admit, closeClaim, freePermit, limitWait, place, placePermitted } from "./claims.js";
import { dequeue } from "./queues.js";
import { INLINE_BYTES_MAX, type RequestOf, type TaskEnd } from "./requests.js";
import { keepEnd } from "./retention.js";
import type { Claim, Stand, Task } from "./rows.js";

type Ending = Pick<TaskEnd, "state" | "message" | "result"> & Partial<Pick<TaskEnd, "by">>;

const EVENTS = {
  completed: "task.completed",
  dead: "task.died",
  cancelled: "task.cancelled",
  expired: "task.expired",
} as const;

const FAILURES_MAX = 10;
const BACKOFF_MAX_MS = 3_600_000;
/** More would reach Infinity, and make NaN of no backoff at all. */
const DOUBLINGS_MAX = 32;

/** Whoever wants to know is told. */
export function endTask(board: Board, id: string, { state, message, by = null, result }: Ending): void {
  const task = board.task(id);
  const stand = board.stand(id);
  board.move(id, EVENTS[state]);
  board.note(EVENTS[state], id, stand.worker, message === "" ? undefined : { message });
  if (stand.state === "running") stopRunning(board, task);
  else stopWaiting(board, task, stand);
  const whole: TaskEnd = { type: "task.ended", id, state, round: stand.round, message, by, result };
  const end = shortEnd(board, whole);
  endBlocking(board, end);
  board.notify(task.creator, end);
  const followers = board.followers(id);
  for (const lease of followers) board.notify(lease, shortEnd(board, end));
  if (followers.length > 0) board.delete("follows", id);
  keepEnd(board, whole);
}

/** As it fits into a notice. */
export function shortEnd(board: Board, end: TaskEnd): TaskEnd {
  const bytes = weigh(end.result);
  const isInline = bytes <= INLINE_BYTES_MAX && !board.isFull;
  board.count(end.message.length + (isInline ? bytes : 0));
  return isInline || bytes === 0 ? end : { ...end, result: undefined, isLarge: true };
}

/** Takes back what it is to be woken for, and its place. */
function stopWaiting(board: Board, { id, waitMs, limit }: Task, { state, queue }: Stand): void {
  if (state === "delayed") return board.wake(board.alarmOf("due", id), null);
  if (waitMs !== null) board.wake(board.alarmOf("wait", id), null);
  if (queue !== null) dequeue(board, id, queue);
  if (limit === null) return;
  if (state === "waiting") return freePermit(board, limit.key);
  board.delete(`limited ${limit.key}`, id);
  placePermitted(board, limit.key);
}

/** An attempt is over; whatever blocked it is nobody's concern any more. */
function stopRunning(board: Board, { id, runMs }: Task): void {
  if (runMs !== null) {
    board.wake(board.alarmOf("run", id), null);
    board.drop("overdue", id);
  }
  for (const { blocker } of board.blockers(id)) {
    const message = `nobody waits for it any more: task ${id} is not at the worker that was blocked`;
    endEarly(board, blocker, { state: "cancelled", message });
  }
}

/** Ends it wherever it is: its handler is to end, too. */
export function endEarly(board: Board, id: string, ending: Ending): void {
  revoke(board, board.stand(id), ending.message);
  endTask(board, id, ending);
}

/** Who removed what blocked another task is remembered. */
function endBlocking(board: Board, { id: blocker, state, by, message }: TaskEnd): void {
  const task = board.get("blocks", blocker) as string | undefined;
  if (task === undefined) return;
  board.delete("blocks", blocker);
  const rest = board.blockers(task).filter((each) => each.blocker !== blocker);
  board.set("blockers", task, rest.length === 0 ? undefined : rest);
  const what = state === "completed" ? "blocker.resolved" : "blocker.left";
  board.note(what, task === "" ? null : task, by, { blocker, message: by === null ? message : `by ${by}` });
}

type Failure = Pick<RequestOf<"task.fail">, "error" | "isFinal">;

/** An attempt failed: another one follows, by another worker if there is one, unless it was the last. */
export function failAttempt(board: Board, task: Task, { error, isFinal }: Failure): void {
  const { id } = task;
  const stand = board.stand(id);
  const attempts = stand.attempts + 1;
  const failures = [...board.failures(id), { ...error, atMs: board.nowMs, worker: stand.worker ?? "" }];
  board.set("failures", id, failures.slice(-FAILURES_MAX));
  board.count(weigh(failures));
  board.setStand(id, { ...stand, attempts });
  if (isFinal || attempts >= task.attemptsMax) {
    return endTask(board, id, { state: "dead", message: `attempt ${attempts} failed: ${error.message}` });
  }
  board.note("task.failed", id, stand.worker, { message: error.message });
  takeBack(board, task, { avoids: stand.worker });
  board.wakeAt(board.alarmOf("due", id), board.nowMs + backoffOf(task, attempts));
}

/** From a failure to the next attempt, milliseconds. */
export function backoffOf({ backoffMs }: Task, attempts: number): number {
  return Math.min(backoffMs * 2 ** Math.min(attempts - 1, DOUBLINGS_MAX), Math.max(backoffMs, BACKOFF_MAX_MS));
}

function takeBack(board: Board, task: Task, change: Partial<Stand>): void {
  stopRunning(board, task);
  board.move(task.id, "task.returned", change);
}

/** An attempt ended with its worker (TK5): the task keeps its permit and goes on at once, before those that came later. */
export function interruptClaim(board: Board, claim: Claim): void {
  if (claim.isVoid) return closeClaim(board, claim, "left");
  const task = board.task(claim.task);
  const interruptions = board.stand(task.id).interruptions + Number(!claim.isOffer);
  if (interruptions > board.limits.interruptionsMax) return bury(board, claim, interruptions);
  board.deleteClaim(claim);
  board.note("task.interrupted", task.id, claim.worker);
  takeBack(board, task, { interruptions });
  place(board, task);
  limitWait(board, task);
}

function bury(board: Board, claim: Claim, interruptions: number): void {
  board.setStand(claim.task, { ...board.stand(claim.task), interruptions });
  const message = `its worker ended ${interruptions} times while it ran, the last time ${claim.worker}: it may be the cause`;
  endTask(board, claim.task, { state: "dead", message });
  closeClaim(board, claim, "left");
}

/** Its worker does not want it now: that costs nothing. */
export function releaseClaim(board: Board, claim: Claim, avoids: string | null): void {
  const task = board.task(claim.task);
  board.note("task.released", task.id, claim.worker);
  takeBack(board, task, avoids === null ? {} : { avoids });
  closeClaim(board, claim, "left");
  admit(board, task);
}

/** Nothing more that is said by the claim counts; its handler is told to end (TK2). */
export function revoke(board: Board, { lease, token }: Stand, message: string): void {
  const claim = lease === null || token === null ? undefined : board.claim(lease, token);
  if (claim === undefined) return;
  board.setClaim({ ...claim, isVoid: true });
  board.notify(claim.lease, { type: "task.revoked", token: claim.token, message });
}
