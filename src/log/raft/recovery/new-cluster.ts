/**
 * Builds the first folder of a new cluster from saved logs.
 *
 * RA21. The member with the data starts as the only voter of every group. The others are wanted from the start, but vote only
 *       after they have caught up, as after `add`. So members with empty folders can never outvote the data.
 */
import { BEGINNING } from "../../../../machines/log/record.js";
import { configurationOf, type Membership, union } from "../../../../machines/raft/configuration.js";
import type { Entry, Saved } from "../../../../machines/raft/messages.js";
import type { RosterFact } from "../../../../machines/raft/roster.js";
import { InvalidOptionError } from "../../../base/errors.js";
import type { LogImage } from "../../backup/image.js";
import { restoreRecords } from "../../backup/restore-records.js";
import { list } from "../../../base/option-checks.js";
import { assertToken } from "../../../tree/protocol/path.js";
import { randomId } from "../../../base/time/clock.js";
import { realClock } from "../../../base/time/real-clock.js";
import { toJson } from "../codec.js";
import { newIdentity, randomNumber, withHistory } from "../identity.js";
import { MEMBERS_MAX } from "../options.js";
import { proposalOf } from "../proposals.js";
import { ROSTER } from "../roster-group.js";
import { blockOf, checkpointOf, type Contents } from "../storage/wal-format.js";

/** The options of `raftLog` with which a new cluster's members must start. */
export interface RaftClusterSettings {
  /** The member whose folder was written. */
  readonly member: string;
  readonly members: readonly string[];
  /** Absent for a log in one folder that was restored without one. */
  readonly cluster?: string;
}

export function newClusterId(): string {
  return `cluster-${randomId(Math.random, 10)}`;
}

/** @throws InvalidOptionError, InvalidPathError */
export function checkSettings({ member, members, cluster }: RaftClusterSettings): RaftClusterSettings {
  assertToken("member", member);
  for (const each of list("members", members)) assertToken("members", each);
  if (cluster !== undefined) assertToken("cluster", cluster);
  const sorted = union(members);
  if (sorted.length !== members.length || sorted.length > MEMBERS_MAX || !sorted.includes(member)) {
    throw new InvalidOptionError(
      "members",
      members.join(),
      `up to ${MEMBERS_MAX} different names, among them ${member}`,
    );
  }
  return { member, members: sorted, ...(cluster !== undefined && { cluster }) };
}

/** Returns what the new member's folder holds. Each call begins another history. */
export function firstContents(
  settings: RaftClusterSettings,
  images: readonly LogImage[],
  clockSkewMs: number,
): Contents {
  const { member, members } = settings;
  const first: Membership = { voters: [member], learners: [], version: 0 }; // RA21
  const facts: readonly RosterFact[] = [
    { type: "wanted", wanted: { voters: members, learners: [], version: 1 }, former: [] },
    ...images.map(({ name }) => ({ type: "log", log: name, first }) as const),
  ];
  const state = facts.map((fact): Entry => ({ index: 0, term: 0, type: "snapshot", data: toJson(fact) }));
  const groups = new Map([[ROSTER, committed(first, 1, state)]]);
  const history = {
    id: randomNumber(Math.random),
    term: 0,
    lastWriteMs: 0,
    createdMs: Math.floor(realClock.wallNow()),
  };
  for (const image of images) {
    const { records, term } = restoreRecords(image, { place: BEGINNING, recordBytesMax: Infinity, clockSkewMs });
    const commands = records.map((record, at) => ({ index: at + 1, term: 1, ...proposalOf("command", 0, record) }));
    groups.set(image.name, committed(first, commands.length, commands));
    history.term = Math.max(history.term, term);
    history.lastWriteMs = Math.max(history.lastWriteMs, Math.floor(image.position.wallMs));
  }
  return { identity: withHistory(newIdentity({ ...settings, random: Math.random }), history), groups };
}

function committed(membership: Membership, index: number, entries: readonly Entry[]): Saved {
  const snapshot = { index, term: 1, configuration: configurationOf(membership), entries };
  return { hardState: { term: 1, vote: "", commit: index }, snapshot, entries: [] };
}

/** Returns the blocks of a write-ahead log with these contents. */
export function blocksOf(contents: Contents): Uint8Array[] {
  let offset = 0;
  return Array.from(checkpointOf(contents), (records) => {
    const block = blockOf(records, offset);
    offset += block.length;
    return block;
  });
}
