/** What a member knows, for people and for monitoring. */
import { membersOf, union } from "../../../machines/raft/configuration.js";
import type { RaftRole } from "../../../machines/raft/roles.js";
import type { Group } from "./group.js";
import { historyOf } from "./identity.js";
import type { RaftMember } from "./raft-member.js";

/** One group as one member sees it. */
export interface RaftGroupStatus {
  readonly role: RaftRole;
  /** Null while it knows of none. */
  readonly leader: string | null;
  readonly raftTerm: number;
  readonly commitIndex: number;
  readonly lastIndex: number;
  readonly snapshotIndex: number;
  /** While they change, both the old and the new ones. */
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** Nothing happens in it, and it has no heartbeats. */
  readonly isResting: boolean;
}

/** One member's view. Role, leader and indexes are those of the roster: the group in which members agree on themselves. */
export interface RaftStatus extends RaftGroupStatus {
  readonly member: string;
  /** The id of its cluster, if that has one. */
  readonly cluster?: string;
  /** Identifies the `restore`, `raft recover` or `raft init` that its data comes from, if there was one. */
  readonly history?: number;
  /** Members that last ran on the data of another history, if there are any. Each needs a new, empty folder. */
  readonly rivals?: readonly string[];
  /** Members whose process runs, as a majority agreed last. */
  readonly present: readonly string[];
  /** A change of members is under way. */
  readonly isChanging: boolean;
  readonly walBytes: number;
  readonly logs: Readonly<Record<string, RaftGroupStatus>>;
}

export function statusOf(member: RaftMember): RaftStatus {
  const { rosterGroup, options, wal, logs, links } = member;
  const [history, rivals] = [historyOf(links.identity), rivalsOf(member)];
  return {
    member: options.member,
    ...(options.cluster !== null && { cluster: options.cluster }),
    ...(history !== null && { history: history.id }),
    ...(rivals.length > 0 && { rivals }),
    ...groupStatusOf(rosterGroup),
    present: membersOf(rosterGroup.raft.log.configuration).filter((each) => rosterGroup.roster.isPresent(each)),
    isChanging: !rosterGroup.isInShape,
    walBytes: wal.length,
    logs: Object.fromEntries(Array.from(logs, ([name, group]) => [name, groupStatusOf(group)])),
  };
}

function rivalsOf({ rosterGroup, links }: RaftMember): readonly string[] {
  const { raft, roster } = rosterGroup;
  return membersOf(raft.log.configuration).filter(
    (each) => links.isRival(each) && (raft.leader === null || !roster.isPresent(each)),
  );
}

function groupStatusOf({ raft: { role, leader, term, log, wakeAtMs } }: Group): RaftGroupStatus {
  const { voters, outgoing, learners } = log.configuration;
  const indexes = { commitIndex: log.commit, lastIndex: log.lastIndex, snapshotIndex: log.snapshot.index };
  const members = { voters: union(voters, outgoing), learners: [...learners] };
  return { role, leader, raftTerm: term, ...indexes, ...members, isResting: wakeAtMs === Infinity };
}

/** What keeps a member from agreeing with others, and what to do; empty for nothing. */
export function obstacleOf(member: RaftMember): string {
  const { isRunning, options, rosterGroup, links } = member;
  if (!isRunning) return `it has not read ${options.dir} yet`;
  const { id, leader, log } = rosterGroup.raft;
  if (leader !== null) return "";
  if (options.transport?.connected === false) return "its transport is not connected";
  const rivals = rivalsOf(member).join(", ");
  if (rivals !== "")
    return `the data of ${rivals} comes from another "restore", "raft recover" or "raft init"; if "fractal-tree raft status" shows that their cluster continues, keep ${options.dir} and start this member with a new, empty folder`;
  if (!membersOf(log.configuration).includes(id)) return `it is not a member yet; run "fractal-tree raft add ${id}"`;
  if (member.isWaitingForData)
    return `${options.dir} holds no data, and no member with data has made contact; start one, or run "fractal-tree raft init" for a first start, or "fractal-tree raft recover" if the majority is lost`;
  const { voters } = groupStatusOf(rosterGroup);
  const sinceMs = options.clock.now() - 4 * options.settings.electionMaxMs;
  const silent = voters.filter((each) => each !== id && links.heardMs(each) < sinceMs);
  if (silent.length === 0) return `no leader is elected in time; on slow links or disks use preset "wan"`;
  return `a leader needs a majority of ${voters.join(", ")}, and nothing comes from ${silent.join(", ")}; start them, with the same tree`;
}
