/**
 * What every task causes to be said, as lists: in a batch they stand for the usual requests, outcomes, assignments and ends. Whatever
 * has more to say travels as it is.
 *
 * Fast because: outcomes and notices are encoded for the log and again for the client, and names of fields were half of them.
 */
import type { Assignment, Short, TaskNotice, TaskOutcome, TaskRequest } from "../requests.js";
import { hasTerms } from "../rows.js";

export const CREATED: TaskOutcome = { type: "task.created" };
export const NOTED: TaskOutcome = { type: "claim.noted" };

export function shortRequest(request: TaskRequest): Short["request"] {
  if (request.type === "task.complete" && request.isWhole === undefined) {
    return request.result === undefined ? [0, request.token] : [0, request.token, request.result];
  }
  if (request.type !== "task.create" || request.isNamed === true || hasTerms(request.task)) return request;
  const { id, type, input } = request.task;
  return input === undefined ? [1, id, type] : [1, id, type, input];
}

export function fullRequest(short: Short["request"]): TaskRequest {
  if (!Array.isArray(short)) return short;
  if (short[0] === 0) return { type: "task.complete", token: short[1], result: short[2] };
  return { type: "task.create", task: { id: short[1], type: short[2], input: short[3] } };
}

export function shortOutcome(outcome: TaskOutcome): Short["outcome"] {
  if (outcome === NOTED) return 0;
  return outcome === CREATED ? 1 : outcome;
}

export function fullOutcome(short: Short["outcome"]): TaskOutcome {
  if (short === 0) return NOTED;
  return short === 1 ? CREATED : short;
}

export function shortAssignment(assignment: Assignment): Short["assignment"] {
  const { worker, token, id, type, attempt, input, cost, isLarge, isOffer, meta, queuedMs } = assignment;
  if ((assignment.runMs ?? assignment.isRated ?? assignment.aloneMs ?? assignment.firstToken) !== undefined)
    return assignment;
  if (attempt > 1 || (cost ?? isLarge ?? isOffer ?? meta ?? queuedMs ?? assignment.isAwaited) !== undefined)
    return assignment;
  if ((assignment.site ?? assignment.isCopy) !== undefined) return assignment;
  const { createdMs, attemptsMax } = assignment;
  if (input === undefined) return [createdMs, attemptsMax, worker, token, id, type];
  return [createdMs, attemptsMax, worker, token, id, type, input];
}

export function fullAssignment(short: Short["assignment"]): Assignment {
  if (!Array.isArray(short)) return short;
  const [createdMs, attemptsMax, worker, token, id, type, input] = short;
  return { worker, token, id, type, attempt: 1, input, attemptsMax, createdMs };
}

export function shortNotice(notice: TaskNotice): Short["notice"] {
  if (notice.type !== "task.ended") return notice;
  const { id, state, round, message, by, result, isLarge } = notice;
  if (state !== "completed" || round > 0 || message !== "" || isLarge === true) return notice;
  return result === undefined ? [id, by] : [id, by, result];
}

export function fullNotice(short: Short["notice"]): TaskNotice {
  if (!Array.isArray(short)) return short;
  return {
    type: "task.ended",
    id: short[0],
    state: "completed",
    round: 0,
    message: "",
    by: short[1],
    result: short[2],
  };
}
