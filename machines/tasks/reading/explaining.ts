/** Why a task does not go on, in one sentence with what would change that (TK6). */
import { isSameData } from "../../state/plain-data.js";
import { unquotedText } from "../../state/quoted-data.js";
import { spokenDuration } from "../../state/spoken-duration.js";
import { findEarlierOverflow, findEarlierRows } from "../backlog/stored-order.js";
import type { Board } from "../board.js";
import { ableKinds, isAble, isAvoided } from "../crew.js";
import type { PausedType, TaskDescription, TaskSummary, WorkerDescription } from "./descriptions.js";
import {
  awaitedGate,
  contendedLimitOf,
  countAt,
  gateOf,
  type GateWait,
  gateWaitOf,
  keyOfGate,
  limitAt,
  lineOf,
  linesAt,
  plainLine,
} from "../limits/limit-lines.js";
import { explainLinkClaim, explainLinkWait } from "../links/outages.js";
import { findObstacle } from "./obstacles.js";
import { ownerOf } from "../owners.js";
import { describePause } from "../pauses.js";
import { permitsOf, queueFor } from "../queues.js";
import { oldestWindowMs } from "../limits/rate-limits.js";
import type { RateLimit } from "../requests.js";
import { explainHolders, explainRevoked, handlerWaitMs, revokedClaimOf } from "../revoked-claims.js";
import { isRate, limitsOf, type Stand, type Task } from "../rows.js";
import { positionOf, sequenceOf } from "../sequences.js";
import { describeTurns, nextTurn } from "../limits/turns.js";
import { dueMsOf } from "../waits.js";

export function summaryOf(board: Board, id: string): TaskSummary {
  const row = board.row(id);
  const { state, sinceMs, worker } = board.stand(id);
  return { id, type: row[0], state, sinceMs, worker, ...ownerOf(board, id, row) };
}

export function describeTask(board: Board, id: string): TaskDescription {
  const [task, stand] = [board.task(id), board.stand(id)];
  const { by, createdMs, priority, cost, needs, attemptsMax } = task;
  const { attempts, interruptions } = stand;
  const known = { createdMs, by, priority, cost, needs, attempts, attemptsMax, interruptions };
  const progress = board.progress(id);
  const isPaused = board.isPaused(task.type) && stand.state !== "running" && board.end(id) === undefined;
  return {
    ...summaryOf(board, id),
    explanation: explain(board, id),
    obstacle: stand.state === "waiting" ? (findObstacle(board, task)?.message ?? null) : null,
    ...known,
    dueMs: stand.state === "delayed" ? dueMsOf(board, task, stand) : null,
    ...(progress !== undefined && { progress }),
    ...(isPaused && { isPaused }),
    ...(revokedClaimOf(board, id) !== undefined && { isHandlerRunning: true }),
    ...(task.fairKey !== null && { fairKey: task.fairKey }),
    ...(task.limits !== null && { limits: limitsOf(task) }),
    failures: board.failures(id),
  };
}

export function explain(board: Board, id: string): string {
  const [task, stand] = [board.task(id), board.stand(id)];
  const forMs = board.nowMs - board.past(stand.sinceMs);
  switch (stand.state) {
    case "delayed":
      return explainDelay(board, task, stand, forMs);
    case "limited":
      return (
        explainPause(board, task) ??
        explainLimit(board, task) +
          explainKeyHolders(board, task) +
          explainOrder(board, id) +
          explainObstacle(board, task)
      );
    case "waiting":
      return (
        explainPause(board, task) ??
        findObstacle(board, task)?.message ??
        explainLinkWait(board, task) ??
        explainWait(board, task, stand) + explainSlotHolders(board, task)
      );
    case "running":
      return (
        explainLinkClaim(board, task) ??
        `${stand.worker} has run it for ${spokenDuration(forMs)}, attempt ${stand.attempts + 1} of ${task.attemptsMax}${explainAbsence(board, task, stand)}${explainBlocker(board, id)}`
      );
    default: {
      const failure = stand.state === "dead" ? board.failures(id).at(-1) : undefined;
      const message = unquotedText(board.end(id)?.message ?? "", failure);
      return `${stand.state} ${spokenDuration(forMs)} ago${message === "" ? "" : `: ${message}`}${explainRevoked(board, id)}`;
    }
  }
}

function explainDelay(board: Board, task: Task, stand: Stand, forMs: number): string {
  const { attempts, token, sinceMs, worker } = stand;
  const dueMs = dueMsOf(board, task, stand);
  if (dueMs - sinceMs < handlerWaitMs(board, task)) return explainHandler(board, task, forMs);
  if (token === null || (attempts === 0 && dueMs <= sinceMs))
    return `not due yet: it was created to begin ${spokenDuration(dueMs - task.createdMs)} later, ${spokenDuration(board.nowMs - task.createdMs)} ago`;
  const when = `${spokenDuration(forMs)} ago at ${worker}`;
  const left = spokenDuration(dueMs - board.nowMs);
  const hasFailed = attempts > 0 && (board.failures(task.id).at(-1)?.atMs ?? sinceMs) >= sinceMs;
  return hasFailed
    ? `attempt ${attempts} of ${task.attemptsMax} failed ${when}; the next one is due in ${left}`
    : `its handler snoozed it ${when}; it is due in ${left}`;
}

function explainHandler(board: Board, task: Task, forMs: number): string {
  const leftMs = Math.max(0, handlerWaitMs(board, task) - forMs);
  const worker = revokedClaimOf(board, task.id)?.worker;
  return `its handler still runs at ${worker} after its timeout or cancellation: the next attempt waits for it, for at most ${spokenDuration(leftMs)} more`;
}

function explainKeyHolders(board: Board, task: Task): string {
  const keys = limitsOf(task).flatMap((limit) => (isRate(limit) ? [] : limit.key));
  if (keys.length === 0) return "";
  return explainHolders(board, "its key", ({ key, moreKeys = [] }) =>
    keys.some((each) => each === key || moreKeys.includes(each)),
  );
}

function explainSlotHolders(board: Board, task: Task): string {
  return explainHolders(board, "a slot", (claim) => {
    const worker = board.worker(claim.worker);
    return worker?.lease === claim.lease && isAble(worker, task);
  });
}

/** Why the board cannot tell whether the handler still runs. */
function explainAbsence(board: Board, { id, runMs }: Task, { worker, lease }: Stand): string {
  const elsewhere = "unless that process ends the task, it moves to another worker when the lease ends (leaseMs)";
  if (board.isDoubted(lease)) return `; the worker is unreachable: ${elsewhere}`;
  if (board.worker(worker ?? "")?.lease !== lease) return `; that worker has left or was replaced: ${elsewhere}`;
  const isOverdue = board.get("overdue", id) !== undefined;
  return isOverdue
    ? `; its time limit of ${spokenDuration(runMs ?? 0)} is over, but the worker does not answer, or started it late: ${elsewhere}`
    : "";
}

function explainBlocker(board: Board, id: string): string {
  const [first] = board.blockers(id);
  if (first === undefined) return "";
  return `; it is blocked: ${first.message}; help (task ${first.blocker}): ${explain(board, first.blocker)}`;
}

function explainPause(board: Board, { type }: Task): string | null {
  const paused = board.paused.get(type) as PausedType | undefined;
  return paused === undefined ? null : `${describePause(paused)}: it waits until the type is resumed`;
}

function explainOrder(board: Board, id: string): string {
  const row = board.row(id);
  const [sequence, position] = [sequenceOf(row[1]), positionOf(row, board.stand(id))];
  if (sequence === null || position === undefined) return "";
  if (findEarlierRows(board, sequence, position, board.nowMs) === null) return "";
  return findEarlierOverflow(board, sequence, position) !== undefined
    ? "; an earlier task with its key is in the backlog, in the line of a type that has more keys than keysMax"
    : "; earlier tasks with its key may be in the backlog, and go first";
}

function explainObstacle(board: Board, task: Task): string {
  const obstacle = findObstacle(board, task)?.message ?? explainLinkWait(board, task);
  return obstacle === undefined ? "" : `; also, ${obstacle}`;
}

/** The limit of the task whose turn it is applies. An earlier start counts for the period that it had. */
function explainGate(board: Board, task: Task, [gate, held]: GateWait): string {
  const own = limitAt(task, gate);
  const first = nextTurn(board, linesAt(board, gate))?.task;
  const limit = first === undefined ? own : limitAt(board.task(first), gate);
  const rule = isRate(limit) ? describeRate(limit) : describeLimit(board, limit.key, limit.max);
  const isInOrder = !isRate(limit) && board.get(plainLine(gate), task.id) !== undefined;
  const clauses = [`${rule}: ${isInOrder ? "it waits until one ends" : describeWaiting(countAt(board, gate))}`];
  if (task.fairKey !== null) clauses.push(describeTurns(board, lineOf(task, gate), task.fairKey));
  if (held.length > 0) clauses.push(`it has passed ${held.map(keyOfGate).join(", ")}`);
  if (!isSameData(limit, own)) clauses.push(`that is the limit of task ${first}, which is ahead of this one`);
  const windowMs = isRate(limit) ? (oldestWindowMs(board, limit.key) ?? 0) : 0;
  if (isRate(limit) && windowMs > limit.perMs)
    clauses.push(`starts under an earlier limit still count for ${spokenDuration(windowMs)} each`);
  return clauses.join("; ");
}

function explainLimit(board: Board, task: Task): string {
  const gate = awaitedGate(board, task);
  if (gate === undefined) return explainLimitAhead(board, task);
  return explainGate(board, task, gateWaitOf(board, task.id) ?? [gate, []]);
}

function describeLimit(board: Board, key: string, max: number): string {
  const tasks = max === 1 ? "1 task" : `${max} tasks`;
  return `the key ${key} is limited to ${tasks} at a time, and has ${permitsOf(board, key)} in progress`;
}

function describeRate({ key, max, perMs }: RateLimit): string {
  return `the rate limit ${key} allows ${max === 1 ? "1 start" : `${max} starts`} in ${spokenDuration(perMs)}`;
}

function describeWaiting(count: number): string {
  return count === 1 ? "1 task waits for it" : `${count} tasks wait for it`;
}

/** For a task in the backlog, which is in no line yet and so has no turn. */
function explainLimitAhead(board: Board, task: Task): string {
  const limit = contendedLimitOf(board, task);
  if (limit === undefined) return "waits for others with its key";
  return explainGate(board, { ...task, fairKey: null }, [gateOf(limit), []]);
}

function explainWait(board: Board, task: Task, stand: Stand): string {
  const line = `queue ${stand.queue}`;
  const turns = task.fairKey === null ? "" : `; ${describeTurns(board, line, task.fairKey)}`;
  const others = describeOthers(board.size(line) - 1) + turns;
  const busy = board.size("doubted") > 0 ? "busy or unreachable" : "busy";
  if (task.worker !== null) return `${task.worker} is ${busy}; ${others}`;
  const isLeft = stand.avoids !== null && isAvoided(board, stand.avoids, queueFor(task, stand));
  if (isLeft) return `${stand.avoids} leaves it to the other workers, which are busy or ask for nothing; ${others}`;
  const members = Array.from(ableKinds(board, task, false), (kind) => `members ${kind}`);
  const workers = members.reduce((sum, table) => sum + board.size(table), 0);
  const isPulled = members.some((table) => board.worker(board.table(table).first() ?? "")?.isPulling === true);
  const who = workers === 1 ? "the only worker that can run it is" : `all ${workers} workers that can run it are`;
  return `${who} ${busy}${isPulled ? ", or yet to call next() or claim()" : ""}; ${others}`;
}

function describeOthers(count: number): string {
  if (count === 0) return "no other task like it waits";
  return count === 1 ? "1 task like it waits, too" : `${count} tasks like it wait, too`;
}

const FAILING_MIN = 3;

export function describeWorker(board: Board, id: string): WorkerDescription | null {
  const worker = board.worker(id);
  if (worker === undefined) return null;
  const { path, types, capabilities, metadata, slots, sinceMs } = worker;
  const { used, completed, failed, failedInRow } = board.load(id);
  const uptimeMs = board.nowMs - board.past(sinceMs);
  const working = failedInRow >= FAILING_MIN ? "failing" : used >= slots ? "full" : "ready";
  const health = worker.isDoubted === true ? "unreachable" : working;
  const known = { id, path, types, capabilities, slots, used, sinceMs, uptimeMs, completed, failed, health } as const;
  return metadata === undefined ? known : { ...known, metadata };
}
