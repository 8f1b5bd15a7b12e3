/**
 * Lets a confined worker use the store's keys that hold the checkpoints of its own tasks, although no grant lists them.
 *
 * Those keys name their task only by a hash. The task's _owner key_ has its id: it is written with every checkpoint, and
 * deleted last. `src/tasks/checkpoints/store-checkpoints.ts` has the layout.
 */
import type { Refusal, Tables } from "../state/log-machine.js";
import { CHECKPOINTS_PREFIX, latestOf } from "../store/ledger.js";
import type { StoreOperation } from "../store/requests.js";
import { type Access, ownsWorker } from "./access.js";
import { forbidden, isGranted, isInside } from "./grant.js";

interface Owner {
  readonly id: string;
  readonly createdMs: number;
}

type Use = StoreOperation | { readonly type: "list"; readonly key: string };

const OWNERS = `${CHECKPOINTS_PREFIX}1/owners/`;
const OWNER_KEY = /^ft\/checkpoints\/1\/owners\/([\w-]+\/\d+)$/;
const DATA_KEY = /^ft\/checkpoints\/1\/data\/([\w-]+\/\d+)\//;

/** `together` has all operations of the request. */
export function refuseCheckpointUse(
  access: Access,
  tables: Tables,
  use: Use,
  together: readonly StoreOperation[],
): Refusal | null {
  const [, path] = DATA_KEY.exec(use.key) ?? (use.type === "list" ? null : OWNER_KEY.exec(use.key)) ?? [];
  if (path !== undefined && mayUse(access, tables, path, use, together)) return null;
  return forbidden(access, "use these checkpoints", "they belong to no task that one of its workers has");
}

function mayUse(access: Access, tables: Tables, path: string, use: Use, together: readonly StoreOperation[]): boolean {
  const ownerKey = OWNERS + path;
  if (use.type === "put") {
    const ownerPut = use.key === ownerKey ? use : together.find(({ key }) => key === ownerKey);
    const owner = ownerPut?.type === "put" ? ownerPut.value : null;
    return isOwner(owner) && access.checkpointPathOf(owner) === path && hasRun(access, owner);
  }
  const stored = latestOf(tables, ownerKey);
  if (stored === null) return true;
  const owner = stored.value as Owner;
  // A worker removes the checkpoints after their task has completed, when the root may have forgotten the task.
  return hasRun(access, owner) || (isInside(access, stored.by) && access.describeTask(owner.id) === null);
}

/** Whether a worker of the scope has the task, or had it last. */
function hasRun(access: Access, { id, createdMs }: Owner): boolean {
  const task = access.describeTask(id);
  if (task === null || task.worker === null || Math.floor(task.createdMs) !== createdMs) return false;
  return ownsWorker(access, task.worker) && isGranted(access.grant.works, task.type);
}

function isOwner(value: unknown): value is Owner {
  const { id, createdMs } = (value ?? {}) as Partial<Owner>;
  return typeof id === "string" && typeof createdMs === "number";
}
