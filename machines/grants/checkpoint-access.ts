/**
 * Lets a confined worker use the checkpoints of its own tasks, and no others. They are keys of the store that no grant
 * lists, so without these rules the worker could save none.
 *
 * A key names its task only by a hash, in its _path_. The task's id is in the value of the path's _owner key_, which is
 * written with every checkpoint and deleted last. So a write is judged by the owner that it writes, and any other use
 * by the stored owner.
 */
import type { Refusal, Tables } from "../state/log-machine.js";
import { OWNERS, parseCheckpointKey } from "../store/checkpoint-keys.js";
import { latestOf } from "../store/ledger.js";
import type { StoreOperation } from "../store/requests.js";
import { type Access, ownsWorker } from "./access.js";
import { forbidden, isGranted, isInside } from "./grant.js";

/** The value of an owner key. Ids can be reused, so the creation time is part of a task's identity. */
interface Owner {
  readonly id: string;
  readonly createdMs: number;
}

/** The `key` of a list is its prefix. */
type Use = StoreOperation | { readonly type: "list"; readonly key: string };

type CheckpointUse =
  /** The key or prefix is not that of exactly one task. */
  | { readonly kind: "invalid" }
  /** `owner` is the unchecked value that the request puts in the owner key, or null if it puts none. */
  | { readonly kind: "write"; readonly path: string; readonly owner: unknown }
  | { readonly kind: "readOrDelete"; readonly path: string };

/** `together` has all operations of the request. */
export function refuseCheckpointUse(
  access: Access,
  tables: Tables,
  use: Use,
  together: readonly StoreOperation[],
): Refusal | null {
  if (mayUse(access, tables, classifyUse(use, together))) return null;
  return forbidden(access, "use these checkpoints", "they belong to no task that one of its workers has");
}

export function classifyUse(use: Use, together: readonly StoreOperation[]): CheckpointUse {
  const parsed = parseCheckpointKey(use.key);
  if (parsed === null) return { kind: "invalid" };
  const { kind, path } = parsed;
  // An owner key ends in a number, so as a prefix it also matches those of other tasks.
  if (use.type === "list" && kind === "owner") return { kind: "invalid" };
  if (use.type !== "put") return { kind: "readOrDelete", path };
  if (kind === "owner") return { kind: "write", path, owner: use.value };
  const ownerKey = OWNERS + path;
  const ownerUse = together.find(({ key }) => key === ownerKey);
  return { kind: "write", path, owner: ownerUse?.type === "put" ? ownerUse.value : null };
}

function mayUse(access: Access, tables: Tables, use: CheckpointUse): boolean {
  switch (use.kind) {
    case "invalid":
      return false;
    case "write":
      return mayWrite(access, use.path, use.owner);
    case "readOrDelete":
      return mayReadOrDelete(access, tables, use.path);
    default:
      return use satisfies never;
  }
}

function mayWrite(access: Access, path: string, owner: unknown): boolean {
  return isOwner(owner) && access.checkpointPathOf(owner) === path && hasRun(access, owner);
}

function mayReadOrDelete(access: Access, tables: Tables, path: string): boolean {
  const stored = latestOf(tables, OWNERS + path);
  // Without an owner key the task has no checkpoints, so there is nothing to reveal or to lose.
  if (stored === null) return true;
  const owner = stored.value as Owner;
  if (hasRun(access, owner)) return true;
  // A worker removes the checkpoints after their task has completed, when the root may have forgotten the task.
  const wasWrittenByChild = isInside(access, stored.by);
  return wasWrittenByChild && access.describeTask(owner.id) === null;
}

/** Whether a worker of the confined child has the task or had it last, and the grant still lists its type. */
function hasRun(access: Access, { id, createdMs }: Owner): boolean {
  const task = access.describeTask(id);
  if (task === null || task.worker === null || Math.floor(task.createdMs) !== createdMs) return false;
  return ownsWorker(access, task.worker) && isGranted(access.grant.works, task.type);
}

function isOwner(value: unknown): value is Owner {
  const { id, createdMs } = (value ?? {}) as Partial<Owner>;
  return typeof id === "string" && typeof createdMs === "number";
}
