/** What the members of a group keep, and what they tell each other. */
import type { Configuration } from "./configuration.js";

/** A place in a log. Two logs that have the same one are the same up to it. */
export interface Position {
  readonly index: number;
  readonly term: number;
}

/** What users have a group agree on: a `command`, or by `snapshot` that their own snapshot replaces earlier commands. */
export interface Proposal {
  readonly type: "command" | "snapshot";
  readonly data: Uint8Array;
}

export type EntryContent =
  | Proposal
  /** A leader's first entry: with it, it commits what former leaders left. */
  | { readonly type: "noop" }
  | { readonly type: "configuration"; readonly configuration: Configuration };

export type Entry = Position & EntryContent;

/** The state after the entry at this position, told as the entries that still matter. */
export interface Snapshot extends Position {
  readonly configuration: Configuration;
  readonly entries: readonly Entry[];
}

export interface HardState {
  readonly term: number;
  /** Whom it has voted for in this term; empty for nobody. */
  readonly vote: string;
  /** Saved only with something else: it spares a restart some waiting. */
  readonly commit: number;
}

/** All that a member has of a group after a crash. */
export interface Saved {
  readonly hardState: HardState;
  readonly snapshot: Snapshot;
  /** Those after the snapshot. */
  readonly entries: readonly Entry[];
}

/** Replaces the whole log if it has a snapshot, and otherwise whatever was saved from its first entry's index on. */
export interface Write extends Omit<Saved, "snapshot"> {
  readonly snapshot: Snapshot | null;
}

export type Body =
  /** Would you vote for me? Its term, and that of a grant, is the one that the sender would begin. */
  | { readonly type: "preVote"; readonly last: Position }
  | { readonly type: "preVoteReply"; readonly isGranted: boolean }
  | { readonly type: "vote"; readonly last: Position; readonly isTransfer: boolean }
  /** `silentMs`: for how long the voter has not heard any leader. */
  | { readonly type: "voteReply"; readonly isGranted: boolean; readonly silentMs: number }
  | { readonly type: "append"; readonly after: Position; readonly entries: readonly Entry[]; readonly commit: number }
  /** The sender's disk has the leader's log up to here. */
  | { readonly type: "appended"; readonly index: number }
  /** The sender lacks the entry at `index`; `hint` is the last of its own that the leader may have. */
  | { readonly type: "rejected"; readonly index: number; readonly hint: Position }
  /** `part` has the entries from `offset` on, of `total`. */
  | { readonly type: "chunk"; readonly part: Snapshot; readonly offset: number; readonly total: number }
  | { readonly type: "chunkReply"; readonly index: number; readonly offset: number }
  /** `rests`: expect no more of these until something happens. */
  | { readonly type: "heartbeat"; readonly commit: number; readonly round: number; readonly rests: boolean }
  | { readonly type: "heartbeatReply"; readonly round: number }
  /** The leader hands over: campaign at once. */
  | { readonly type: "timeoutNow" }
  | { readonly type: "propose"; readonly proposal: Proposal }
  /** `isPatient`: the next heartbeat is early enough. */
  | { readonly type: "read"; readonly id: number; readonly isPatient: boolean }
  | { readonly type: "readReply"; readonly id: number; readonly index: number }
  | { readonly type: "transfer"; readonly heir: string }
  /** A learner misses a leader. */
  | { readonly type: "wake" };

export type BodyOf<Type extends Body["type"]> = Extract<Body, { readonly type: Type }>;

export interface Message {
  readonly from: string;
  readonly to: string;
  readonly term: number;
  readonly body: Body;
}

/** What is to be done after a member was told something, in the shape of etcd's `Ready`. */
export interface Ready {
  readonly write: Write | null;
  /** To be sent at once. */
  readonly messages: readonly Message[];
  /** To be sent when this write and all before it are durable. Those to the member itself go to its `step`. */
  readonly promises: readonly Message[];
  /** To be applied, after the write's snapshot if there is one. */
  readonly committed: readonly Entry[];
  /** The read of each `id` may be answered once the entry at its `index` is applied. */
  readonly reads: readonly { readonly id: number; readonly index: number }[];
}

/** What a group begins with. */
export function founded(configuration: Configuration): Saved {
  const snapshot = { index: 0, term: 0, configuration, entries: [] };
  return { hardState: { term: 0, vote: "", commit: 0 }, snapshot, entries: [] };
}

const HEADER_BYTES = 32;
const NAME_BYTES = 66;

/** No fewer than it takes in a message. */
export function bytesOf(entry: EntryContent): number {
  if (entry.type === "noop") return HEADER_BYTES;
  if (entry.type !== "configuration") return HEADER_BYTES + entry.data.length;
  const { voters, outgoing, learners } = entry.configuration;
  return HEADER_BYTES + NAME_BYTES * (voters.length + outgoing.length + learners.length);
}

/** Entries from `start` on that fit into so many bytes; at least one if there is any. */
export function batchOf(entries: readonly Entry[], start: number, bytesMax: number): readonly Entry[] {
  let end = start;
  for (let bytes = 0; end < entries.length; end++) {
    bytes += bytesOf(entries[end] as Entry);
    if (bytes > bytesMax && end > start) break;
  }
  return entries.slice(start, end);
}
