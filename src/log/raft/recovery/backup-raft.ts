/** Takes a backup of a Raft log from a process that is not a member: through the transport, or from a folder. */
import { InvalidOptionError, RequestRefusedError } from "../../../base/errors.js";
import { unknownLog, worthSaving } from "../../backup/backup.js";
import { type BackupFileOptions, saveBackup } from "../../backup/file.js";
import { type BackupInfo, decodeBackup, encodeBackup, type EncodedBackup } from "../../backup/format.js";
import { Pieces } from "../../backup/pieces.js";
import { beginOperation, filePath, type Operation } from "../../backup/progress.js";
import { assertPath } from "../../../tree/protocol/path.js";
import { randomId } from "../../../base/time/clock.js";
import { assertTransport, type Transport } from "../../../tree/transport/transport.js";
import { askForBackup, raftOperator } from "../operator.js";
import type { Contents } from "../storage/wal-format.js";
import { imageOf, logNamesOf, readFolder } from "./saved-folder.js";

export interface BackupRaftOptions extends BackupFileOptions {
  /** Asks a running member. The backup has every write that was acknowledged before the call. */
  readonly transport?: Transport;
  /**
   * Reads a member's folder, which may be in use. For a cluster's only member, the backup has every write that was
   * acknowledged before the call. For one of several, it has what that member has received.
   */
  readonly dir?: string;
}

/** How long the members have to report their status, in milliseconds. A member that is down costs this wait. */
const STATUS_MS = 5_000;

/**
 * Writes a backup of a Raft log from outside its members. Give either `transport` or `dir`. Inside a member's process,
 * `backupLog` does the same.
 *
 * A member sends at most four backups at once.
 *
 * @throws RequestRefusedError with the reason `UNKNOWN_LOG`, `NO_MAJORITY`, `FOLDER_EMPTY`, `BACKUP_UNAVAILABLE` or `BACKUP_EXISTS`
 * @throws InvalidOptionError, InvalidPathError, RaftMemberError, WaitTimeoutError
 */
export async function backupRaftLog(name: string, options: BackupRaftOptions): Promise<BackupInfo> {
  assertPath("name", name);
  using operation = beginOperation(`the backup of the log ${name}`, options, ["transport", "dir", "file", "overwrite"]);
  const { transport, dir } = options;
  if ((transport === undefined) === (dir === undefined))
    throw new InvalidOptionError("dir", dir, "given if and only if there is no transport");
  if (transport === undefined)
    return await saveBackup(options, operation, async () => {
      const contents = await operation.deadline.race(readFolder(filePath("dir", dir)));
      return fromFolder(contents, name, operation);
    });
  assertTransport(transport);
  return await saveBackup(options, operation, () => fromMember(transport, name, operation));
}

/** Writes a backup of one log of a folder that has been read. */
export async function backupFolderLog(
  contents: Contents,
  name: string,
  options: BackupFileOptions,
): Promise<BackupInfo> {
  assertPath("name", name);
  using operation = beginOperation(`the backup of the log ${name}`, options, ["file", "overwrite"]);
  return await saveBackup(options, operation, () => fromFolder(contents, name, operation));
}

async function fromFolder(contents: Contents, name: string, { deadline, report }: Operation): Promise<EncodedBackup> {
  const saved = contents.groups.get(name);
  if (saved === undefined) throw unknownLog(name, logNamesOf(contents));
  const backup = await encodeBackup(worthSaving(imageOf(name, saved)), deadline.signal);
  report({ phase: "reading", bytes: backup.bytes.length, totalBytes: backup.bytes.length });
  return backup;
}

async function fromMember(transport: Transport, log: string, { deadline, report }: Operation): Promise<EncodedBackup> {
  const { signal } = deadline;
  const views = await raftOperator(transport).status({ signal, timeoutMs: STATUS_MS });
  const working = views.filter(({ leader }) => leader !== null);
  // The log's leader normally runs the root, so another member does the work if there is one.
  const view = working.find(({ logs }) => logs[log]?.role === "follower") ?? working[0];
  if (view === undefined) {
    const message = "the Raft cluster has no leader; start a majority, or back up the folder of a member instead";
    throw new RequestRefusedError({ code: "NO_MAJORITY", message });
  }
  const id = randomId(Math.random, 12);
  const chunks: Buffer[] = [];
  for (let offset = 0, totalBytes = Infinity; offset < totalBytes;) {
    const chunk = await askForBackup(transport, view, { request: { id, log, offset }, signal });
    if (chunk === null) continue;
    const data = Buffer.from(chunk.base64, "base64");
    chunks.push(data);
    [offset, totalBytes] = [offset + data.length, chunk.totalBytes];
    report({ phase: "reading", bytes: offset, totalBytes });
  }
  const bytes = new Pieces(chunks);
  return { bytes, info: decodeBackup(bytes, `the backup from Raft member ${view.member}`).info };
}
