/** Why a member ends, each with what to do about it. */
import { RaftMemberError } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { describeCluster } from "./identity.js";
import { DraftError } from "./storage/disk.js";

export interface Whose {
  readonly member: string;
  readonly dir: string;
}

/** The folder may hold the only copy of some decisions, so no message advises deleting it. */
const replace = (member: string): string =>
  `keep the folder as it is; if a majority of the other members runs, start a member with a new name and a new folder, then run "fractal-tree raft replace ${member} NEW"; if no majority is left, run "fractal-tree raft recover" on an intact folder, or restore a backup`;

export const failures = {
  closed: ({ member }: Whose) => new RaftMemberError(member, "closed", "it was closed; make a new one with raftLog()"),
  cutOff: ({ member }: Whose) =>
    new RaftMemberError(member, "closed", "its transport was closed; close the log before its transport"),
  inUse: ({ member, dir }: Whose) =>
    new RaftMemberError(
      member,
      "folderInUse",
      `${dir} is in use; end the other member first, or give each its own folder`,
    ),
  otherMember: ({ member, dir }: Whose, owner: string) =>
    new RaftMemberError(member, "wrongFolder", `${dir} is that of member ${owner}; give each member its own folder`),
  otherTree: ({ member, dir }: Whose, owner: string, tree: string) =>
    new RaftMemberError(
      member,
      "wrongFolder",
      `${dir} holds the data of the tree ${owner}, not of ${tree}; give each tree its own folder or, if the tree was renamed, write ${tree} into the file "tree" there`,
    ),
  otherFounders: ({ member }: Whose, who: string, founders: readonly string[]) =>
    new RaftMemberError(
      member,
      "wrongMembers",
      `${who} began with members ${JSON.stringify(founders)}; give exactly these as "members", also to a new member, and change the membership with add() and remove()`,
    ),
  otherCluster: ({ member, dir }: Whose, owner: string | null, given: string | null) =>
    new RaftMemberError(
      member,
      "wrongFolder",
      `${dir} belongs to ${describeCluster(owner)}, but the option "cluster" is ${given ?? "not set"}; correct the option or, if the cluster was recovered or restored, keep this folder and start the member with a new one`,
    ),
  noCluster: ({ member, dir }: Whose) =>
    new RaftMemberError(
      member,
      "wrongFolder",
      `${dir} holds no data, and this member may not create a cluster; check that its disk is mounted, restore a backup, or run "fractal-tree raft init" for a first start`,
    ),
  unfinishedRestore: ({ member, dir }: Whose) =>
    new RaftMemberError(
      member,
      "wrongFolder",
      `a restore into ${dir} has not finished; run "fractal-tree restore" again, or use a new folder to do without the backup`,
    ),
  /** `winner` is null at a later start. */
  superseded: ({ member, dir }: Whose, winner: string | null) =>
    new RaftMemberError(
      member,
      "wrongFolder",
      `${dir} was superseded: ${winner === null ? "another member" : `member ${winner}`} runs on the data of another "restore", "raft recover" or "raft init", and only one of them may continue; keep this folder, which may hold writes that the other lacks, and start this member with a new, empty folder and the options of the cluster that "fractal-tree raft status" shows; to continue with this folder's data instead, stop all members and run "fractal-tree raft recover" on this folder alone`,
    ),
  notAlone: ({ member }: Whose, others: readonly string[]) =>
    new RaftMemberError(member, "wrongMembers", `${others.join(", ")} are members, too; give it a transport`),
  lostDisk: ({ member, dir }: Whose) =>
    new RaftMemberError(
      member,
      "diskLost",
      `${dir} lacks what this member has promised others (emptied, restored from a backup, or the name is used twice); ${replace(member)}`,
    ),
  damaged: ({ member, dir }: Whose, offset: number) =>
    new RaftMemberError(
      member,
      "damaged",
      `the write-ahead log in ${dir} is damaged at byte ${offset}, and not by a crash; ${replace(member)}; if it is the only member, restore a backup into a new folder`,
    ),
  tooNew: ({ member, dir }: Whose, format: number) =>
    new RaftMemberError(member, "tooNew", `${dir} has format ${format}, of a newer fractal-tree; update this one`),
  removed: ({ member, dir }: Whose) =>
    new RaftMemberError(
      member,
      "removed",
      `it was removed, and ${dir} is no longer updated; to join again, use a new name and a new folder`,
    ),
  bug: ({ member }: Whose, cause: unknown) =>
    new RaftMemberError(member, "bug", `${textOf(cause)}; start it again, and report this`, cause),
  disk: ({ member, dir }: Whose, thrown: unknown) => {
    const cause = thrown instanceof DraftError ? thrown.cause : thrown;
    if (cause instanceof RaftMemberError) return cause;
    return ["ENOSPC", "EDQUOT", "EFBIG"].includes(codeOf(cause))
      ? new RaftMemberError(
          member,
          "diskFull",
          `the disk of ${dir} is full; free some space and start the member again`,
          cause,
        )
      : new RaftMemberError(member, "diskFailed", `${dir}: ${textOf(cause)}; fix that and start it again`, cause);
  },
} as const;
