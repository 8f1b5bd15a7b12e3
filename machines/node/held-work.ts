/**
 * Decides which work waits in a process that may have been replaced, and would otherwise act beside its successor.
 * A node's _head_ is its highest ancestor in the same thread, or the node itself if it has none. `LeaseChain` gathers the facts.
 *
 * LSC1. A node starts no handler while its head is stalled, apart from LSC3 and LSC6, and none once the head was replaced.
 * LSC3. No other process takes the path of a replica of `startApp`, so calls within a replica need no lease.
 * LSC6. While a head has no parent, calls within its subtree go on, unless both it and the called node are to pause.
 * LSC7. In an outage, calls within the subtree go on only if both the head and the called node are to continue.
 * LSC8. In an outage, documents within the subtree go on only if the head is to continue.
 */

/**
 * - `stalled`: the process has stood still, and the node's parent has not answered since.
 * - `stalledOrphan`: the same, and the node has no session in which to ask.
 * - `paused`: the node has no session with a parent, and is to pause until it has one.
 * - `revoked`: the node has ended, and another process has or may have its path.
 */
export type LeaseState = "valid" | "stalled" | "stalledOrphan" | "paused" | "revoked";

/** Who has made a call: the called node itself, another node of the head's subtree, or one behind the head's parent. */
export type Caller = "self" | "subtree" | "outside";

/** The option `onOrphaned`. */
type Policy = "continue" | "pause" | "stop";

export interface Situation {
  readonly headLease: LeaseState;
  /** The process is cut off from its server, while the sessions within its thread go on. */
  readonly isInOutage: boolean;
  readonly isInReplica: boolean;
  readonly headPolicy: Policy;
  readonly ownPolicy: Policy;
}

export function callWaitsForServer(situation: Situation, caller: Caller): boolean {
  if (!situation.isInOutage || situation.isInReplica || caller !== "subtree") return false; // LSC3
  return situation.headPolicy !== "continue" || situation.ownPolicy !== "continue"; // LSC7
}

export function callWaitsForLease(
  { headLease, isInReplica, headPolicy, ownPolicy }: Situation,
  caller: Caller,
): boolean {
  if (headLease === "valid") return false;
  if (headLease === "revoked") return true; // LSC1
  if (isInReplica && caller !== "outside") return false; // LSC3
  if (headLease === "stalled") return true; // LSC1
  if (headLease === "stalledOrphan" && caller === "outside") return true;
  return headPolicy === "pause" && ownPolicy === "pause"; // LSC6
}

export function documentWaits({ headLease, isInOutage, isInReplica, headPolicy }: Situation): boolean {
  if (isInReplica || headPolicy === "continue") return false; // LSC8
  return isInOutage || headLease === "revoked";
}
