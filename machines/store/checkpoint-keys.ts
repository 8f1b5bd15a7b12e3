/**
 * The store's keys for checkpoints, on which their writer and the check of a confined worker must agree.
 *
 * A task's _path_ is the hash of its id, a slash, and its creation time. The task has one key `owners/PATH`, and its
 * checkpoints are below `data/PATH/`. `src/tasks/checkpoints/store-checkpoints.ts` describes the values.
 */
import { CHECKPOINTS_PREFIX } from "./ledger.js";

export const OWNERS = `${CHECKPOINTS_PREFIX}1/owners/`;
export const DATA = `${CHECKPOINTS_PREFIX}1/data/`;

const PATH = String.raw`[\w-]+/\d+`;
const OWNER_KEY = new RegExp(`^${OWNERS}(${PATH})$`);
const DATA_KEY = new RegExp(`^${DATA}(${PATH})/`);

interface CheckpointKey {
  readonly kind: "owner" | "data";
  readonly path: string;
}

/** Returns null for a key that belongs to no task. */
export function parseCheckpointKey(key: string): CheckpointKey | null {
  const dataPath = DATA_KEY.exec(key)?.[1];
  if (dataPath !== undefined) return { kind: "data", path: dataPath };
  const ownerPath = OWNER_KEY.exec(key)?.[1];
  return ownerPath === undefined ? null : { kind: "owner", path: ownerPath };
}
