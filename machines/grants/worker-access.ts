/** Checks a confined child's workers. */
import { leaseOf } from "../leases/lease-tables.js";
import type { Refusal } from "../state/log-machine.js";
import { type Board, weigh } from "../tasks/board.js";
import { tasksInterruptedBy } from "../tasks/interruptions.js";
import type { RequestOf, WorkerWish } from "../tasks/requests.js";
import { WORKSTREAM_TYPE_PREFIX } from "../workstreams/requests.js";
import { type Access, ownsWorker, refuseUndecodable } from "./access.js";
import { forbidden, isGranted, isInside, notListed, quoted, type Scope } from "./grant.js";
import type { Items } from "./quotas.js";
import { refuseMisshapen, WORKER_SHAPE } from "./shapes.js";
import { couldTake } from "./task-access.js";

/** Checks a worker as it registers, or as an update would leave it. */
export function refuseRegistration(access: Access, board: Board, spec: WorkerWish): Refusal | null {
  return (
    refuseMisshapen(access, WORKER_SHAPE, spec) ??
    refuseWorker(access, spec) ??
    refuseUndecodable(access, "metadata", spec.metadata) ??
    access.admit(workersIn(board), new Map([[spec.worker, bytesOf(spec)]]))
  );
}

export function refuseUpdate(access: Access, board: Board, request: RequestOf<"worker.update">): Refusal | null {
  const worker = board.worker(request.worker);
  // The queue rejects an update of another lease's worker.
  if (worker?.lease !== access.lease) return null;
  return refuseRegistration(access, board, { ...worker, capabilities: request.capabilities });
}

export function refuseWorker(scope: Scope, { worker, types, capabilities, link }: WorkerWish): Refusal | null {
  if (types.some((type) => type.startsWith(WORKSTREAM_TYPE_PREFIX)))
    return forbidden(scope, "use workstreams", "that cannot be granted");
  const unlisted = types.find((type) => !isGranted(scope.grant.works, type));
  if (unlisted !== undefined) return notListed(scope, "works", "work on tasks of the type", unlisted);
  if (!ownsWorker(scope, worker)) return notListed(scope, "owns", "give a worker the id", worker);
  const site = [capabilities["site"], link].find((each) => each !== undefined && !isInside(scope, each));
  if (site === undefined) return null;
  return forbidden(scope, `work for the site ${quoted(site)}`, "the capability site must lie in its own subtree");
}

export function refuseWorkerRead(scope: Scope, board: Board, id: string): Refusal | null {
  const worker = board.worker(id);
  if (worker === undefined || isInside(scope, worker.path)) return null;
  return forbidden(scope, `read the worker ${quoted(id)}`, "it belongs to another node");
}

/** The root no longer knows whose an ended lease was, so it goes by the claims and tasks that the request would change. */
export function refuseResume(access: Access, board: Board, request: RequestOf<"task.resume">): Refusal | null {
  const { leases, tokens } = request;
  const open = leases.flatMap((lease) => leaseOf(access.log, lease) ?? []);
  const claims = leases.flatMap((lease) => tokens.flatMap((token) => board.claim(lease, token) ?? []));
  const running = claims.filter(({ isVoid }) => !isVoid).map(({ task }) => task);
  const isOwn =
    open.every(({ path }) => isInside(access, path)) &&
    claims.every(({ worker }) => ownsWorker(access, worker)) &&
    [...running, ...tasksInterruptedBy(board, leases)].every((id) => couldTake(access, board.task(id)));
  return isOwn
    ? null
    : forbidden(access, "resume these attempts", "they are not its own, or works no longer covers them");
}

function bytesOf({ types, capabilities, metadata }: WorkerWish): number {
  return weigh(types) + weigh(capabilities) + weigh(metadata);
}

function workersIn(board: Board): Items {
  return {
    kind: "workers",
    names: () => Array.from(board.workers.entries(), ([id]) => id),
    pathOf: (id) => board.worker(id)?.path ?? null,
    bytesOf: (id) => bytesOf(board.worker(id) as WorkerWish),
  };
}
