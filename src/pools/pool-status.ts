/** What a pool tells of itself, and the two calls that it answers without a member. */

/** Answered at once with a `PoolStatus`. */
export const POOL_STATUS = "ft.pool.status";
/** Answered with a `PoolStatus` as soon as the pool is ready. */
export const POOL_READY = "ft.pool.ready";

export interface PoolStatus {
  /** At least `membersMin` members are serving, standing by or spared. */
  readonly ready: boolean;
  /** Calls that wait in the pool for a member. */
  readonly waiting: number;
  /** Present, and true, for a direct pool. `waiting` and `pending` then count only the calls through the tree. */
  readonly direct?: boolean;
  /** In the order in which they joined. */
  readonly members: readonly PoolMember[];
}

export interface PoolMember {
  readonly id: string;
  readonly path: string;
  /** `starting`: its subtree is not ready yet. `standby`: another one serves a pool of one. `suspect`: it is silent or unreachable. */
  readonly state: "starting" | "serving" | "standby" | "spared" | "draining" | "held" | "suspect";
  /** Calls that the pool gave it, and that it has not answered or whose handlers still run. */
  readonly pending: number;
  /** Present in a direct pool: false for a plain child, which is called through the tree. */
  readonly direct?: boolean;
}
