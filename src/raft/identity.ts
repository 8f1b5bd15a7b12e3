/** Who a member is, and whom it has met. It is in its folder, and in each of its frames. */
import { union } from "../../machines/raft/configuration.js";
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
  /** Its own, too. */
  readonly disks: readonly KnownDisk[];
}

export const IDENTITY = objectOf<Identity>({
  member: NAME,
  founders: NAMES,
  disks: listOf(objectOf<KnownDisk>({ member: NAME, disk: COUNT })),
});

/**
 * Marks a cluster's id in the list of founders. No member's name can begin with it, so a release that knows no ids sees other
 * founders than its own, and rejects both the folder and its frames.
 */
const CLUSTER_MARK = "#";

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

/** From 1 to 2^48 - 1. */
export function randomNumber(random: () => number): number {
  return 1 + Math.floor(random() * (2 ** 48 - 1));
}
