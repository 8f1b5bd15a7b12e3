/** What replicas tell each other, and keep for their next start: plain data. */
import type { HybridTime } from "./hybrid-clock.js";
import type { Version } from "./strategies.js";
import type { VectorClock } from "./vector-clock.js";

/** All that one replica knows and another does not yet. */
export interface ReplicaMessage {
  readonly from: string;
  readonly incarnation: number;
  /** The incarnation of the receiver that it is for; 0 if the sender has not heard of one. */
  readonly to: number;
  readonly clock: VectorClock;
  /** Only a replica that knows this can use the message; empty for a whole copy. */
  readonly since: VectorClock;
  /** Deletions up to here may be forgotten somewhere: who does not know them needs a whole copy. */
  readonly forgotten: VectorClock;
  readonly entries: readonly (readonly [key: string, versions: readonly Version[]])[];
}

/** What an ended life leaves to one of the others. */
export interface ReplicaLegacy extends ReplicaMessage {
  /** What it wrote before it had met all. */
  readonly waiting: readonly (readonly [key: string, write: WaitingWrite])[];
}

export interface SavedReplica extends ReplicaLegacy {
  /** Members that have told it what they know. */
  readonly met: readonly string[];
}

export interface WaitingWrite {
  readonly value?: unknown;
  readonly time: HybridTime;
}
