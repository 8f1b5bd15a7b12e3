/** Who a member is, and whom it has met. It is in its folder, and in each of its frames. */
import { union } from "../../../machines/raft/configuration.js";
import type { Contender, History } from "../../../machines/raft/history.js";
import { COUNT, listOf, NAME, NAMES, objectOf } from "./codec.js";

/** A folder gets a random number when it is first used: a member with another one has forgotten its promises. */
export interface KnownDisk {
  readonly member: string;
  readonly disk: number;
}

export interface Identity {
  readonly member: string;
  /** With the id of the cluster among them, if it has one: use `foundersOf` and `clusterOf`. */
  readonly founders: readonly string[];
  /** Its own, too. Marked entries hold its history: use `historyOf`. */
  readonly disks: readonly KnownDisk[];
}

export const IDENTITY = objectOf<Identity>({
  member: NAME,
  founders: NAMES,
  disks: listOf(objectOf<KnownDisk>({ member: NAME, disk: COUNT })),
});

/** Marks a cluster's id in the stored list of founders. No member's name can begin with it. */
const CLUSTER_MARK = "#";

/** Marks a number that is kept in the stored list of disks. */
const NUMBER_MARK = "#";
const HISTORY_FIELDS = ["id", "term", "lastWriteMs", "createdMs"] as const;
const SUPERSEDED = `${NUMBER_MARK}superseded`;

/** Returns the identity of a new folder. */
export function newIdentity(options: {
  readonly member: string;
  readonly members: readonly string[];
  readonly cluster?: string | null;
  readonly random: () => number;
}): Identity {
  const { member, members, cluster = null, random } = options;
  const founders = cluster === null ? members : union(members, [`${CLUSTER_MARK}${cluster}`]);
  return { member, founders, disks: [{ member, disk: randomNumber(random) }] };
}

export function foundersOf({ founders }: Identity): readonly string[] {
  return founders.filter((each) => !each.startsWith(CLUSTER_MARK));
}

/** Returns null for a cluster without an id. */
export function clusterOf({ founders }: Identity): string | null {
  return founders.find((each) => each.startsWith(CLUSTER_MARK))?.slice(CLUSTER_MARK.length) ?? null;
}

export function describeCluster(cluster: string | null): string {
  return cluster === null ? "a cluster without an id" : `the cluster ${cluster}`;
}

export function diskOf({ disks }: Identity, member: string): number | undefined {
  return disks.find((each) => each.member === member)?.disk;
}

/** Returns null if the cluster formed from empty folders, or the member has not joined one yet. */
export function historyOf(identity: Identity): History | null {
  const [id, term = 0, lastWriteMs = 0, createdMs = 0] = HISTORY_FIELDS.map((field) =>
    diskOf(identity, NUMBER_MARK + field),
  );
  return id === undefined ? null : { id, term, lastWriteMs, createdMs };
}

export function withHistory(identity: Identity, history: History): Identity {
  const numbers = HISTORY_FIELDS.map((field) => ({ member: NUMBER_MARK + field, disk: history[field] }));
  return { ...identity, disks: [...identity.disks, ...numbers] };
}

/** Returns null for a member without a history. */
export function contenderOf(identity: Identity): Contender | null {
  const history = historyOf(identity);
  const members = identity.disks.filter(({ member }) => !member.startsWith(NUMBER_MARK)).length;
  return history === null ? null : { history, cluster: clusterOf(identity), members };
}

/** True for the folder of a member that has stopped for good in favour of another history. */
export function isSuperseded(identity: Identity): boolean {
  return diskOf(identity, SUPERSEDED) !== undefined;
}

export function asSuperseded(identity: Identity): Identity {
  return { ...identity, disks: [...identity.disks, { member: SUPERSEDED, disk: 1 }] };
}

/** From 1 to 2^48 - 1. */
export function randomNumber(random: () => number): number {
  return 1 + Math.floor(random() * (2 ** 48 - 1));
}
