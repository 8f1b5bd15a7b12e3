/** Writes the first folder of a cluster: an empty one, or one that holds the logs of backups. */
import { resolve } from "node:path";
import { InvalidOptionError, RequestRefusedError } from "../../../base/errors.js";
import { loadBackup } from "../../backup/file.js";
import type { BackupInfo } from "../../backup/format.js";
import { beginOperation, filePath, type ProgressOptions } from "../../backup/progress.js";
import { type ClockSkewOptions, clockSkewOf } from "../../backup/restore-records.js";
import { NO_HOOKS, type RestoreHooks } from "../../backup/restore.js";
import { assertWholeSets, type PartialSetOptions } from "../../backup/sets.js";
import { list } from "../../../base/option-checks.js";
import { assertPath } from "../../../tree/protocol/path.js";
import { clusterOf, describeCluster } from "../identity.js";
import { Folder } from "../storage/folder.js";
import { isBlank } from "../storage/wal-format.js";
import { blocksOf, checkSettings, firstContents, newClusterId, type RaftClusterSettings } from "./new-cluster.js";
import { contentsOf } from "./saved-folder.js";

export interface InitRaftOptions extends ProgressOptions {
  /** The member's folder. It must hold no data, and is created if it is missing. */
  readonly dir: string;
  /** The member that will run in this folder. @default "main", without `members` */
  readonly member?: string;
  /** All members of the new cluster. The others start with empty folders. @default this member alone */
  readonly members?: readonly string[];
  /** The id of the new cluster. Never use the id of an earlier one. @default a random id; none for a restore without `members` */
  readonly cluster?: string;
}

export interface RestoreRaftOptions extends InitRaftOptions, ClockSkewOptions, PartialSetOptions {
  /** The name of the new log, if there is one backup. @default the name in the backup */
  readonly name?: string;
}

export interface RestoredRaftFolder extends RaftClusterSettings {
  readonly backups: readonly BackupInfo[];
}

const OPTIONS = ["dir", "member", "members", "cluster"] as const;

/**
 * Creates a cluster by writing the folder of one member. Call it once, then start every member with the returned `members`
 * and `cluster`. Such members never form a cluster from empty folders.
 *
 * @throws RequestRefusedError with the reason `LOG_NOT_EMPTY`; RaftMemberError, InvalidOptionError, InvalidPathError
 */
export async function initRaftCluster(options: InitRaftOptions): Promise<Required<RaftClusterSettings>> {
  beginOperation("the creation of a cluster", options, OPTIONS)[Symbol.dispose]();
  const { cluster = newClusterId() } = options;
  const { member, members } = await restoreRaftFolder([], { ...options, cluster });
  return { member, members, cluster };
}

/**
 * Restores backups, one for each log, into an empty folder. That folder is a log of its own, or the first member of a new
 * cluster if `members` is given. The folder receives everything or nothing, and no member starts in it while the restore is
 * unfinished. `restoreLog` describes tokens and leases.
 *
 * @throws RequestRefusedError with the reason `BACKUP_DAMAGED`, `BACKUP_INCOMPLETE`, `BACKUP_TOO_NEW`, `BACKUP_UNREADABLE` or `LOG_NOT_EMPTY`
 * @throws RaftMemberError, InvalidOptionError, InvalidPathError, WaitTimeoutError
 */
export function restoreRaftFolder(
  files: string | readonly string[],
  options: RestoreRaftOptions,
): Promise<RestoredRaftFolder> {
  return restoreRaftFolderWith(NO_HOOKS, files, options);
}

export async function restoreRaftFolderWith(
  hooks: Pick<RestoreHooks, "check">,
  files: string | readonly string[],
  options: RestoreRaftOptions,
): Promise<RestoredRaftFolder> {
  using operation = beginOperation("the restore of a backup", options, [...OPTIONS, "name", "clockSkewMs", "partial"]);
  const dir = resolve(filePath("dir", options.dir));
  const [settings, clockSkewMs] = [settingsOf(options), clockSkewOf(options)];
  if (options.name !== undefined) assertPath("name", options.name);
  const loaded = [];
  for (const file of typeof files === "string" ? [files] : list("files", files)) {
    const backup = await loadBackup(file, operation);
    await hooks.check(file, backup);
    loaded.push(backup);
  }
  const backups = loaded.map(({ info }) => info);
  if (options.name === undefined) assertWholeSets(backups, options);
  const images = loaded.map(({ image }) => ({ ...image, name: options.name ?? image.name }));
  const names = images.map(({ name }) => name);
  if (new Set(names).size < names.length)
    throw new InvalidOptionError("files", names.join(), "backups of different logs");
  const blocks = blocksOf(firstContents(settings, images, clockSkewMs));
  const totalBytes = blocks.reduce((bytes, { length }) => bytes + length, 0);
  const folder = new Folder({ member: settings.member, dir });
  try {
    // Without backups this is `raft init`, which must not take the place of an unfinished restore.
    const isRestore = images.length > 0;
    const wal = await (isRestore ? folder.openForRestore() : folder.open());
    const found = wal === null ? null : await contentsOf(wal, dir);
    if (found !== null && !isBlank(found)) {
      const owner = `member ${found.identity.member} of ${describeCluster(clusterOf(found.identity))}`;
      const message = `${dir} holds a member's data, and was left as it is; start it as ${owner}, or use a new folder`;
      throw new RequestRefusedError({ code: "LOG_NOT_EMPTY", message });
    }
    if (isRestore) await folder.beginRestore();
    operation.report({ phase: "writing", bytes: 0, totalBytes });
    operation.deadline.signal.throwIfAborted();
    await (isRestore ? folder.finishRestore(blocks) : folder.replace(blocks));
    operation.report({ phase: "writing", bytes: totalBytes, totalBytes });
  } finally {
    await folder.close();
  }
  return { ...settings, backups };
}

function settingsOf({ members, ...options }: InitRaftOptions): RaftClusterSettings {
  const { member = members === undefined ? "main" : undefined } = options;
  const { cluster = members === undefined ? undefined : newClusterId() } = options;
  if (member === undefined) throw new InvalidOptionError("member", member, "the name of this folder's member");
  return checkSettings({ member, members: members ?? [member], ...(cluster !== undefined && { cluster }) });
}
