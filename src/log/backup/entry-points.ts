/**
 * The public functions for backups. Few processes call one, so each loads its code at the first call. They wait for
 * real files anyway, so no simulation depends on their timing.
 */
import type { BackupOptions } from "./backup.js";
import type { BackupInfo } from "./format.js";
import type { ProgressOptions } from "./progress.js";
import type { RestoreLogsOptions } from "./restore-logs.js";
import type { RestoreOptions } from "./restore.js";

/**
 * Writes a consistent, checksummed copy of a log to a file, while the log stays in service. The copy has every write that
 * was acknowledged before the call. The log of a root is named after the root's path.
 *
 * The copy does not include a task backlog.
 *
 * @throws RequestRefusedError with the reason `UNKNOWN_LOG`, `RESTORE_INCOMPLETE` or `BACKUP_EXISTS`
 * @throws InvalidOptionError, InvalidPathError, WaitTimeoutError, and whatever keeps this process from reading the log
 * @example
 * ```ts
 * async function nightly(log: Log): Promise<void> {
 *   const { position } = await backupLog("shop", { log, file: "shop.backup", overwrite: true });
 *   console.log(`saved up to revision ${position.token}`);
 * }
 * ```
 */
export async function backupLog(name: string, options: BackupOptions): Promise<BackupInfo> {
  const given = copyOf(options);
  const loaded = await import("./backup.js");
  return await loaded.backupLog(name, given);
}

/**
 * Checks a backup file's checksum and decodes all of its rows, without restoring it.
 *
 * @throws RequestRefusedError with the reason `BACKUP_DAMAGED`, `BACKUP_TOO_NEW` or `BACKUP_UNREADABLE`
 */
export async function verifyBackup(file: string, options: ProgressOptions = {}): Promise<BackupInfo> {
  const given = copyOf(options);
  const loaded = await import("./file.js");
  return await loaded.verifyBackup(file, given);
}

/**
 * Loads a backup into an empty log, and returns the backup's description. The whole file is checked before anything is
 * written. Hosts reject a log whose restore was interrupted; call this again to complete it. A repeat of a complete
 * restore changes nothing. This function ignores the set that a file belongs to; `restoreLogs` checks it.
 *
 * Terms and fencing tokens continue above those that the original log issued, also after the backup. Restored leases
 * cannot be renewed: what they hold is released one lease length after the first host has started.
 *
 * A stream's size limit must be at least four times the backup. If a stored value exceeds the NATS server's
 * `max_payload`, the restore fails before it writes anything.
 *
 * @throws RequestRefusedError with the reason `BACKUP_DAMAGED`, `BACKUP_TOO_NEW`, `BACKUP_UNREADABLE`, `LOG_NOT_EMPTY`,
 * `LOG_TOO_SMALL` or `RESTORE_INCOMPLETE`
 * @throws InvalidOptionError, PayloadTooLargeError, WaitTimeoutError, and whatever keeps this process from using the log
 * @example
 * ```ts
 * const log = memoryLog();
 * await restoreLog("shop.backup", { log });
 * ```
 */
export async function restoreLog(file: string, options: RestoreOptions): Promise<BackupInfo> {
  const given = copyOf(options);
  const loaded = await import("./restore.js");
  return await loaded.restoreLog(file, given);
}

/**
 * Loads several backups, such as the files of `fractal-tree backup --actors`, each into the empty log of its name. It
 * checks all files and logs first, and returns the backups' descriptions. After an interruption, hosts reject the
 * unfinished logs and sets; call this again with the same arguments to complete them.
 *
 * @throws RequestRefusedError with the reason `BACKUP_INCOMPLETE` if a file of a set is missing, and all that `restoreLog` throws
 * @example
 * ```ts
 * const files = ["saved/actors.kinds.backup", "saved/actors.order.0.backup"];
 * await restoreLogs(files, { log: memoryLog() });
 * ```
 */
export async function restoreLogs(files: readonly string[], options: RestoreLogsOptions): Promise<BackupInfo[]> {
  const paths = Array.isArray(files) ? [...files] : files;
  const given = copyOf(options);
  const loaded = await import("./restore-logs.js");
  return await loaded.restoreLogs(paths, given);
}

/** The caller may change its options while the code loads. Anything but a plain object is left to the validation. */
function copyOf<Options>(options: Options): Options {
  const isPlain =
    typeof options === "object" && options !== null && Object.getPrototypeOf(options) === Object.prototype;
  return isPlain ? { ...options } : options;
}
