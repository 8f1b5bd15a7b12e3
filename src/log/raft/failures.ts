/** Why a member ends, each with what to do about it. */
import { RaftMemberError } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { describeCluster } from "./identity.js";
import { DraftError } from "./storage/disk.js";

export interface Whose {
  readonly member: string;
  readonly dir: string;
  /** The application whose storage the folder is. Its users know nothing of members. */
  readonly app?: string;
}

interface Details {
  /** Replaces the explanation in an application. */
  readonly inApp?: string;
  readonly cause?: unknown;
}

function failure(
  { member, app }: Whose,
  reason: RaftMemberError["reason"],
  why: string,
  { inApp = why, cause }: Details = {},
): RaftMemberError {
  if (app === undefined) return new RaftMemberError(member, reason, why, cause);
  return new RaftMemberError(member, reason, inApp, cause, `${app} cannot use its folder`);
}

const ofCluster = ({ dir }: Whose): string =>
  `${dir} belongs to a Raft cluster; give the application a folder of its own`;

const ifStale = (lock: string | undefined): string =>
  lock === undefined ? "" : `; if no other process runs, delete ${lock}`;

/** The folder may hold the only copy of some decisions, so no message advises deleting it. */
const replace = (member: string): string =>
  `keep the folder as it is; if a majority of the other members runs, start a member with a new name and a new folder, then run "fractal-tree raft replace ${member} NEW"; if no majority is left, run "fractal-tree raft recover" on an intact folder, or restore a backup`;

export const failures = {
  closed: (whose: Whose) =>
    failure(whose, "closed", "it was closed; make a new one with raftLog()", { inApp: "the application has stopped" }),
  cutOff: (whose: Whose) =>
    failure(whose, "closed", "its transport was closed; close the log before its transport", {
      inApp: "the application has stopped",
    }),
  /** `lock` is the path of a lock that may be stale. */
  inUse: (whose: Whose, lock?: string) =>
    failure(
      whose,
      "folderInUse",
      `${whose.dir} is in use; end the other member first, or give each its own folder${ifStale(lock)}`,
      {
        inApp: `${whose.dir} is in use, and only one process can use a folder; stop the other process, or use another folder${ifStale(lock)}`,
      },
    ),
  lostLock: (whose: Whose) =>
    failure(
      whose,
      "folderInUse",
      `the lock in ${whose.dir} was deleted, or the folder was replaced, so another process may use it, also from another container or system; start again with only one process on the folder`,
    ),
  otherMember: (whose: Whose, owner: string) =>
    failure(whose, "wrongFolder", `${whose.dir} is that of member ${owner}; give each member its own folder`, {
      inApp: ofCluster(whose),
    }),
  otherTree: (whose: Whose, owner: string, tree: string) =>
    failure(
      whose,
      "wrongFolder",
      `${whose.dir} holds the data of the tree ${owner}, not of ${tree}; give each tree its own folder or, if the tree was renamed, write ${tree} into the file "tree" there`,
      {
        inApp: `${whose.dir} holds the data of ${owner}, not of ${tree}; give each application its own folder or, if the application was renamed, write ${tree} into the file "tree" there`,
      },
    ),
  otherFounders: (whose: Whose, who: string, founders: readonly string[]) =>
    failure(
      whose,
      "wrongMembers",
      `${who} began with members ${JSON.stringify(founders)}; give exactly these as "members", also to a new member, and change the membership with add() and remove()`,
      { inApp: ofCluster(whose) },
    ),
  otherCluster: (whose: Whose, owner: string | null, given: string | null) =>
    failure(
      whose,
      "wrongFolder",
      `${whose.dir} belongs to ${describeCluster(owner)}, but the option "cluster" is ${given ?? "not set"}; correct the option or, if the cluster was recovered or restored, keep this folder and start the member with a new one`,
      { inApp: ofCluster(whose) },
    ),
  noCluster: (whose: Whose) =>
    failure(
      whose,
      "wrongFolder",
      `${whose.dir} holds no data, and this member may not create a cluster; check that its disk is mounted, restore a backup, or run "fractal-tree raft init" for a first start`,
    ),
  unfinishedRestore: (whose: Whose) =>
    failure(
      whose,
      "wrongFolder",
      `a restore into ${whose.dir} has not finished; run "fractal-tree restore" again, or use a new folder to do without the backup`,
    ),
  /** `winner` is null at a later start. */
  superseded: (whose: Whose, winner: string | null) =>
    failure(
      whose,
      "wrongFolder",
      `${whose.dir} was superseded: ${winner === null ? "another member" : `member ${winner}`} runs on the data of another "restore", "raft recover" or "raft init", and only one of them may continue; keep this folder, which may hold writes that the other lacks, and start this member with a new, empty folder and the options of the cluster that "fractal-tree raft status" shows; to continue with this folder's data instead, stop all members and run "fractal-tree raft recover" on this folder alone`,
      { inApp: ofCluster(whose) },
    ),
  notAlone: (whose: Whose, others: readonly string[]) =>
    failure(whose, "wrongMembers", `${others.join(", ")} are members, too; give it a transport`),
  lostDisk: (whose: Whose) =>
    failure(
      whose,
      "diskLost",
      `${whose.dir} lacks what this member has promised others (emptied, restored from a backup, or the name is used twice); ${replace(whose.member)}`,
      {
        inApp: `${whose.dir} was deleted or replaced while the application ran; start the application again, which begins without data if the folder is empty, or first restore a backup with "fractal-tree restore"`,
      },
    ),
  damaged: (whose: Whose, offset: number) =>
    failure(
      whose,
      "damaged",
      `the write-ahead log in ${whose.dir} is damaged at byte ${offset}, and not by a crash; ${replace(whose.member)}; if it is the only member, restore a backup into a new folder`,
      {
        inApp: `the file "wal" in ${whose.dir} is damaged at byte ${offset}, and not by a crash; keep the folder as it is, and restore a backup into a new folder with "fractal-tree restore"`,
      },
    ),
  tooNew: (whose: Whose, format: number) =>
    failure(whose, "tooNew", `${whose.dir} has format ${format}, of a newer fractal-tree; update this one`),
  removed: (whose: Whose) =>
    failure(
      whose,
      "removed",
      `it was removed, and ${whose.dir} is no longer updated; to join again, use a new name and a new folder`,
      { inApp: ofCluster(whose) },
    ),
  bug: (whose: Whose, cause: unknown) =>
    failure(whose, "bug", `${textOf(cause)}; start it again, and report this`, { cause }),
  disk: (whose: Whose, thrown: unknown) => {
    const cause = thrown instanceof DraftError ? thrown.cause : thrown;
    if (cause instanceof RaftMemberError) return cause;
    return ["ENOSPC", "EDQUOT", "EFBIG"].includes(codeOf(cause))
      ? failure(whose, "diskFull", `the disk of ${whose.dir} is full; free some space and start the member again`, {
          cause,
          inApp: `the disk of ${whose.dir} is full; free some space and start the application again`,
        })
      : failure(whose, "diskFailed", `${whose.dir}: ${textOf(cause)}; fix that and start it again`, { cause });
  },
} as const;
