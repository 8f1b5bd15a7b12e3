/** Times and limits of Raft. All members use the same. */

export interface RaftSettings {
  /** From one heartbeat of a leader to the next, milliseconds. @default 50, with `wan` 100 */
  readonly heartbeatMs: number;
  /** A follower starts an election after a random time between this and `electionMaxMs` without a message from a leader, in milliseconds. @default 150, with `wan` 1_000 */
  readonly electionMinMs: number;
  /** Also how long a leader goes on without hearing a majority, milliseconds. @default 300, with `wan` 2_000 */
  readonly electionMaxMs: number;
  /** How long the answers to a pre-vote are waited for, milliseconds. @default 100, with `wan` 700 */
  readonly preVoteMs: number;
  /** Proposals that a leader has taken and not committed; more wait where they come from. @default 128 */
  readonly pendingMax: number;
  /** Entries from one snapshot to the next. @default 1_000 */
  readonly snapshotEvery: number;
  /** Entries that are kept for a slow member; one that is further behind gets a snapshot. @default 10_000 */
  readonly entriesMax: number;
  /** Members that vote; as many again may be learners. @default 7 */
  readonly membersMax: number;
  /** Entries in one message, also of a snapshot, take at most so many bytes, unless a single one is larger. @default 262_144 */
  readonly batchBytes: number;
  /** What may be on its way to one member in one group, bytes. @default 2_097_152 */
  readonly windowBytes: number;
  /**
   * A leader answers reads by itself for `electionMinMs` after a majority has heard it. That spares a round trip, and returns
   * stale state if clocks differ in speed by more than 2 % or stand still with their machine. @default false
   */
  readonly leaseReads: boolean;
}

const lan: RaftSettings = Object.freeze({
  heartbeatMs: 50,
  electionMinMs: 150,
  electionMaxMs: 300,
  preVoteMs: 100,
  pendingMax: 128,
  snapshotEvery: 1_000,
  entriesMax: 10_000,
  membersMax: 7,
  batchBytes: 262_144,
  windowBytes: 2_097_152,
  leaseReads: false,
});

/** `lan` is for round trips of a few milliseconds, `wan` for up to about 300. */
export const RAFT_PRESETS: Readonly<Record<"lan" | "wan", RaftSettings>> = Object.freeze({
  lan,
  wan: Object.freeze({ ...lan, heartbeatMs: 100, electionMinMs: 1_000, electionMaxMs: 2_000, preVoteMs: 700 }),
});
