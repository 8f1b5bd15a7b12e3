/** Who a member is, and whom it has met. It is in its folder, and in each of its frames. */
import { COUNT, listOf, NAME, NAMES, objectOf } from "./codec.js";

/** A folder gets a random number when it is first used: a member with another one has forgotten its promises. */
export interface KnownDisk {
  readonly member: string;
  readonly disk: number;
}

export interface Identity {
  readonly member: string;
  readonly founders: readonly string[];
  /** Its own, too. */
  readonly disks: readonly KnownDisk[];
}

export const IDENTITY = objectOf<Identity>({
  member: NAME,
  founders: NAMES,
  disks: listOf(objectOf<KnownDisk>({ member: NAME, disk: COUNT })),
});

export function diskOf({ disks }: Identity, member: string): number | undefined {
  return disks.find((each) => each.member === member)?.disk;
}

/** From 1 to 2^48 - 1. */
export function randomNumber(random: () => number): number {
  return 1 + Math.floor(random() * (2 ** 48 - 1));
}
