/** Why the board refuses a request, and what to do instead. */
import type { Refusal } from "../state/log-machine.js";
import { type Board, weigh, type Worker } from "./board.js";
import { describeNeed, missingLabel } from "./limits/fitting.js";
import { TASK_NAME_LENGTH_MAX, type WorkerWish } from "./requests.js";
import { hasRoomFor } from "./limits/reserve.js";
import type { Task } from "./rows.js";

export type TaskRefusalCode =
  | "INVALID_NAME"
  | "UNKNOWN_TASK"
  | "UNKNOWN_WORKER"
  | "UNKNOWN_CAPABILITY"
  | "TOO_MANY_BLOCKERS"
  | "FOREIGN_WORKER"
  | "TOO_MANY_WORKERS"
  | "TOO_MANY_TASKS"
  | "TOO_LARGE"
  | "NO_HANDLER"
  | "NOT_ABLE"
  | "NO_ROOM"
  | "STALE_TOKEN"
  | "NOT_WAITING"
  | "ROOT_TOO_OLD"
  | "REPLACED"
  | "GIVEN_UP"
  | "STILL_AWAITED"
  | "UNREADABLE_TASK"
  | "READ_TIMEOUT"
  | "NOT_ENDED";

export interface TaskRefusal extends Refusal {
  readonly code: TaskRefusalCode;
}

/** Of one attempt, at a time. */
const BLOCKERS_MAX = 16;

function refuseName(field: string, name: string): TaskRefusal | null {
  if (name !== "" && name.length <= TASK_NAME_LENGTH_MAX && !name.includes("\n")) return null;
  const message = `${field} must have 1 to ${TASK_NAME_LENGTH_MAX} characters and no line break: got ${JSON.stringify(name.slice(0, 40))}`;
  return { code: "INVALID_NAME", message, details: { field } };
}

export function refuseWorker(board: Board, { worker, types, metadata }: WorkerWish): TaskRefusal | null {
  const wrong = [refuseName("worker", worker), ...types.map((type) => refuseName("types", type))];
  const refusal = wrong.find((each) => each !== null) ?? refuseValue(board, "metadata", metadata);
  if (refusal !== null) return refusal;
  const former = board.worker(worker);
  if (former !== undefined && former.path !== board.asker.caller) {
    const message = `${worker} is registered by ${former.path}: give each worker an id of its own`;
    return { code: "FOREIGN_WORKER", message, details: { worker, path: former.path } };
  }
  const { maxWorkers } = board.limits;
  if (former !== undefined || board.workers.size < maxWorkers) return null;
  const message = `${maxWorkers} workers are registered, which is the limit (maxWorkers): raise it in the root's hosting options`;
  return { code: "TOO_MANY_WORKERS", message, details: { maxWorkers } };
}

export function unknownWorker(worker: string): TaskRefusal {
  const message = `no worker ${worker} of this process is registered: register it first, its lease may have ended`;
  return { code: "UNKNOWN_WORKER", message, details: { worker } };
}

export function unknownTask(id: string): TaskRefusal {
  const message = `there is no task ${id}: it was never created, it was deleted, or it has ended and its retention is over`;
  return { code: "UNKNOWN_TASK", message, details: { id } };
}

export function refuseTask(board: Board, { id, type, input, idempotencyKey }: Task): TaskRefusal | null {
  return (
    refuseName("id", id) ??
    refuseName("type", type) ??
    (idempotencyKey === null ? null : refuseName("idempotencyKey", idempotencyKey)) ??
    refuseValue(board, "input", input) ??
    refuseMore(board, type)
  );
}

export function refuseBlocker(board: Board, id: string): TaskRefusal | null {
  if (board.blockers(id).length < BLOCKERS_MAX) return null;
  const message = `task ${id} has ${BLOCKERS_MAX} open blockers, which is the limit: wait until one is resolved`;
  return { code: "TOO_MANY_BLOCKERS", message, details: { id } };
}

export function refuseMore(board: Board, type: string): TaskRefusal | null {
  const { tasksMax } = board.limits;
  if (hasRoomFor(board, type)) return null;
  const message = `${tasksMax} tasks are unfinished, which is the limit (tasksMax): try again later, or raise it in the root's hosting options`;
  return { code: "TOO_MANY_TASKS", message, details: { tasksMax } };
}

/** What is larger is kept elsewhere, and named. */
export function refuseValue(board: Board, field: string, value: unknown): TaskRefusal | null {
  const bytes = weigh(value);
  const { valueBytesMax } = board.limits;
  if (bytes <= valueBytesMax) return null;
  const message = `${field} has about ${bytes} bytes, more than ${valueBytesMax} (valueBytesMax): write it to a file or a database, and pass a reference`;
  return { code: "TOO_LARGE", message, details: { field, bytes, valueBytesMax } };
}

/** Only a worker that could be given it gets it. */
export function refuseNamedWorker(board: Board, task: Task): TaskRefusal | null {
  const { worker: id, type } = task;
  if (id === null) return null;
  const worker = board.worker(id);
  if (worker === undefined) {
    const message = `no worker ${id} is registered: workers() lists those that are`;
    return { code: "UNKNOWN_WORKER", message, details: { worker: id } };
  }
  if (!worker.isPulling && worker.types.includes(type)) return refuseClaimant(worker, task);
  const instead = worker.isPulling
    ? "it takes its tasks with next() or claim()"
    : `only for ${worker.types.join(", ")}`;
  const message = `worker ${id} has no handler for ${type}, ${instead}`;
  return { code: "NO_HANDLER", message, details: { worker: id, type } };
}

export function refuseClaimant(worker: Worker, task: Task): TaskRefusal | null {
  const why = whyNot(worker, task);
  if (why === null) return null;
  const message = `worker ${worker.worker} cannot run task ${task.id}: ${why}`;
  return { code: "NOT_ABLE", message, details: { id: task.id, worker: worker.worker } };
}

function whyNot({ worker, types, capabilities, slots }: Worker, task: Task): string | null {
  if (task.worker !== null && task.worker !== worker) return `it is for ${task.worker}`;
  if (!types.includes(task.type)) return `its type is ${task.type}, and the worker takes ${types.join(", ")}`;
  if (task.cost > slots) return `it takes ${task.cost} slots, and the worker has ${slots}`;
  const label = missingLabel(capabilities, task.needs);
  return label === null ? null : `it needs ${describeNeed(label, task.needs[label] ?? true)}`;
}

export function refuseFull({ worker, slots }: Worker, cost: number, used: number): TaskRefusal | null {
  if (used + cost <= slots) return null;
  const message = `worker ${worker} has ${slots - used} of ${slots} slots free, and the task takes ${cost}: end another one first`;
  return { code: "NO_ROOM", message, details: { worker, slots, used, cost } };
}

/** Nobody but the present owner says how a task ended (TK2). */
export function staleToken(token: number): TaskRefusal {
  const message = `this process has no claim with token ${token}: the attempt has ended or belongs to another process, so this report was ignored`;
  return { code: "STALE_TOKEN", message, details: { token } };
}

export const ROOT_TOO_OLD: TaskRefusal = {
  code: "ROOT_TOO_OLD",
  message: "the root runs an older version of fractal-tree that lacks this task feature: upgrade the root first",
};

export function notWaiting(id: string, state: string): TaskRefusal {
  const message = `task ${id} is ${state}: only a task that is delayed, limited or waiting can be assigned to a worker`;
  return { code: "NOT_WAITING", message, details: { id, state } };
}

export function replaced(id: string, successor: string): TaskRefusal {
  const message = `task ${id} cannot be retried, because task ${successor} has replaced it: create a new task to run its input again`;
  return { code: "REPLACED", message, details: { id, successor } };
}

export function notEnded(id: string, state: string): TaskRefusal {
  const message = `task ${id} is ${state}: only a task that is dead, cancelled or expired can be redriven`;
  return { code: "NOT_ENDED", message, details: { id, state } };
}

export function unfinished(id: string, state: string): TaskRefusal {
  const message = `task ${id} cannot be deleted, because it is ${state}: cancel it first, or wait for its end`;
  return { code: "NOT_ENDED", message, details: { id, state } };
}

export function stillAwaited(id: string, owner: string, remedy: string): TaskRefusal {
  const message = `task ${id} cannot be deleted, because ${owner} still waits for its result: ${remedy}`;
  return { code: "STILL_AWAITED", message, details: { id } };
}
