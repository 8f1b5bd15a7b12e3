/** What workers say about their claims. */
import { spokenDuration } from "../state/spoken-duration.js";
import type { Board, Worker } from "./board.js";
import { assign, refill } from "./claims.js";
import { closeClaim, endTask, failAttempt, releaseClaim, revoke, snoozeAttempt } from "./ends.js";
import { resetInterruptions } from "./interruptions.js";
import { isStoppingClaim } from "./links/stopping.js";
import { relayProgress } from "./links/tables.js";
import { beginWindow } from "./limits/rate-limits.js";
import { refuseClaimant, refuseFull, refuseValue, staleToken, unknownTask, unknownWorker } from "./refusals.js";
import type { ClaimName, RequestOf, TaskAnswer, TaskOutcome } from "./requests.js";
import { type Claim, type Task, toLoadRow } from "./rows.js";
import { NOTED } from "./reading/short-forms.js";
import { hasWaitedTooLong } from "./waits.js";
import { takeWake } from "./wakes.js";

type Settlement = RequestOf<"task.complete" | "task.fail" | "task.release">;

const VOID: TaskAnswer = { type: "claim.void" };

export function ownWorker(board: Board, id: string): Worker | null {
  const worker = board.worker(id);
  return worker?.lease === board.asker.lease ? worker : null;
}

/** Only under the lease that it was given to (TK2). */
export function ownClaim(board: Board, { token }: ClaimName): Claim | undefined {
  return board.claim(board.asker.lease, token);
}

/** By hand: one of those who want it gets it, by the order of the log. */
export function claimByHand(board: Board, request: RequestOf<"task.claim">): TaskOutcome {
  const { worker: workerId, id, lentSlots } = request;
  const worker = ownWorker(board, workerId);
  if (worker === null) return { refusal: unknownWorker(workerId) };
  if (!board.has(id)) return { refusal: unknownTask(id) };
  if (typeof lentSlots === "number") return claimOnLoan(board, worker, board.task(id), lentSlots);
  const stand = board.stand(id);
  const task = board.task(id);
  if (board.isPaused(task.type)) return loseClaim(board, id, workerId);
  if (stand.state !== "waiting") return loseClaim(board, id, workerId);
  const refusal = refuseClaimant(worker, task) ?? refuseFull(worker, task.cost, board.load(workerId).used);
  return refusal === null ? { type: "task.claimed", assignment: assign(board, task, worker, 0) } : { refusal };
}

/** The worker asks again and again, so a task that is not available leaves no note. */
function claimOnLoan(board: Board, worker: Worker, task: Task, lentSlots: number): TaskOutcome {
  const refusal = refuseClaimant(worker, task);
  if (refusal !== null) return { refusal };
  const { state, worker: owner } = board.stand(task.id);
  const isAvailable = state === "waiting" && !board.isPaused(task.type) && !hasWaitedTooLong(board, task);
  if (!isAvailable || task.cost > lentSlots) return { type: "task.taken", state, worker: owner };
  return { type: "task.claimed", assignment: assign(board, task, worker, 0) };
}

function loseClaim(board: Board, id: string, loser: string): TaskAnswer {
  const { state, worker } = board.stand(id);
  const message =
    state === "running" ? `${worker} has it` : state === "waiting" ? "its type is paused" : `it is ${state}`;
  board.note("task.claimLost", id, loser, { message });
  board.counters.lost += 1;
  return { type: "task.taken", state, worker };
}

/** These count for a void claim too: its handler may still run. */
export function reportRunning(board: Board, request: RequestOf<"task.started" | "task.share">): TaskOutcome {
  const claim = ownClaim(board, request);
  if (claim === undefined) return { refusal: staleToken(request.token) };
  if (request.type === "task.started") beginWindow(board, claim.token);
  else share(board, claim);
  return NOTED;
}

/** A claim that took all slots of its worker keeps only those of its task. */
function share(board: Board, claim: Claim): void {
  const cost = Math.min(claim.cost, board.has(claim.task) ? board.task(claim.task).cost : claim.cost);
  board.setClaim({ ...claim, cost });
  const worker = ownWorker(board, claim.worker);
  if (worker === null) return;
  const load = board.load(claim.worker);
  refill(board, worker, { ...load, used: load.used - claim.cost + cost });
}

/** The handler has ended. */
export function settle(board: Board, request: Settlement): TaskOutcome {
  const claim = ownClaim(board, request);
  if (claim === undefined) return { refusal: staleToken(request.token) };
  if (isStoppingClaim(board, claim)) return settleStopping(board, claim, request);
  if (claim.isVoid) closeClaim(board, claim, "left");
  else if (request.type === "task.complete") return complete(board, claim, request.result);
  else if (request.type === "task.release") releaseClaim(board, claim, request.isDeclined ? claim.worker : null);
  else if (request.isSnooze === true) return snooze(board, claim, request.error.retryAfterMs ?? 0);
  else {
    failAttempt(board, board.task(claim.task), request);
    closeClaim(board, claim, "failed");
  }
  return claim.isVoid ? VOID : NOTED;
}

/** LNK4 */
function settleStopping(board: Board, claim: Claim, request: Settlement): TaskOutcome {
  if (request.type === "task.complete" && request.isWhole === true) return complete(board, claim, request.result);
  if (request.type === "task.release") board.note("task.released", claim.task, claim.worker);
  closeClaim(board, claim, "left");
  return VOID;
}

function snooze(board: Board, claim: Claim, delayMs: number): TaskAnswer {
  const isWoken = takeWake(board, claim.task); // TK20
  snoozeAttempt(board, board.task(claim.task), isWoken ? 0 : delayMs);
  closeClaim(board, claim, "left");
  return { type: "claim.snoozed" };
}

function complete(board: Board, claim: Claim, result: unknown): TaskOutcome {
  const refusal = refuseValue(board, "result", result);
  if (refusal !== null) return { refusal };
  endTask(board, claim.task, { state: "completed", message: "", by: claim.worker, result });
  closeClaim(board, claim, "completed");
  return NOTED;
}

/** The handler begins, gets on, or is still at work when its time is over. */
export function report(board: Board, request: RequestOf<"task.begin" | "task.progress" | "task.overdue">): TaskOutcome {
  const claim = ownClaim(board, request);
  if (claim === undefined) return { refusal: staleToken(request.token) };
  if (claim.isVoid) return VOID;
  if (request.type === "task.progress") return progress(board, claim, request.progress);
  if (request.type === "task.overdue") timeOut(board, claim);
  else if (request.hasAdvanced === true) resetInterruptions(board, claim.task);
  else board.setClaim({ ...claim, isOffer: false });
  return NOTED;
}

function progress(board: Board, { task, worker }: Claim, value: unknown): TaskOutcome {
  const refusal = refuseValue(board, "progress", value);
  if (refusal !== null) return { refusal };
  board.set("progress", task, value);
  board.note("task.progressed", task, worker);
  relayProgress(board, task, value);
  return NOTED;
}

/** Its handler is to end; until it has, others with its key wait (TK4). */
function timeOut(board: Board, claim: Claim): void {
  const task = board.task(claim.task);
  const message = `it took longer than ${spokenDuration(task.runMs ?? 0)}`;
  revoke(board, board.stand(task.id), message);
  blame(board, claim.worker);
  failAttempt(board, task, { error: { message, code: "TIMED_OUT" }, isFinal: false });
}

/** Counted now: a handler that hangs may never end. */
function blame(board: Board, worker: string): void {
  if (ownWorker(board, worker) === null) return;
  const load = board.load(worker);
  const blamed = { ...load, failed: load.failed + 1, failedInRow: load.failedInRow + 1 };
  board.loads.set(worker, toLoadRow(blamed, load.place));
}
