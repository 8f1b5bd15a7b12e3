/** `backup` and `restore` with `--storage`: the logs in a PostgreSQL schema. */
import { existsSync } from "node:fs";
import { backupLog } from "../../log/backup/backup.js";
import { verifyBackup } from "../../log/backup/file.js";
import type { BackupInfo } from "../../log/backup/format.js";
import type { ProgressOptions } from "../../log/backup/progress.js";
import { postgresLog } from "../../log/postgres/postgres-log.js";
import { CONNECTION_OPTIONS } from "../connection.js";
import { applicationName, recordedName, type Storage, type StorageFlags, storageOf } from "../storage.js";
import { UsageError } from "../usage.js";
import type { TakeBackup } from "./actor-logs.js";
import { backlogFileOf, restoreBacklog, verifyBacklog, withBacklog } from "./backlog-file.js";
import { rejectFlags } from "./shared.js";

const QUERY_TIMEOUT_MS = 30_000;

/** Returns the database, if any. `engineFlags` are the command's flags for the other engines. @throws UsageError */
export function logStorageOf(flags: StorageFlags, engineFlags: readonly string[], usage: string): Storage | undefined {
  const others = ["dir", "engine", ...engineFlags, ...Object.keys(CONNECTION_OPTIONS)];
  const storage = storageOf(flags, usage, others);
  if (storage !== undefined) rejectFlags(flags, others, "with --storage", usage);
  return storage;
}

/** Runs `work` with the schema's logs, and creates no table. @throws UsageError, StateManagerError */
export async function withStoredLogs<Result>(
  storage: Storage,
  { actors = false, usage }: { readonly actors: boolean | undefined; readonly usage: string },
  work: (takeLog: TakeBackup, defaultLog: () => Promise<string>) => Promise<Result>,
): Promise<Result> {
  if (actors && (await recordedName(storage, QUERY_TIMEOUT_MS)) !== null)
    throw new UsageError("--actors cannot save an application's actors, which are in tables; use pg_dump", usage);
  await using log = postgresLog({ ...storage, autoMigrate: false });
  return await work(
    (name, options) => {
      const take = (): Promise<BackupInfo> => backupLog(name, { ...options, log });
      return actors ? take() : withBacklog(storage, { log: name, file: options.file }, take);
    },
    () => applicationName(storage, {}, QUERY_TIMEOUT_MS),
  );
}

/**
 * Restores the backlogs beside the files. It comes before the logs, so that no root finds a log without its backlog.
 *
 * @throws UsageError if a backlog has tasks and the target is not PostgreSQL
 */
export async function restoreBacklogs(
  files: readonly string[],
  target: { readonly storage: Storage | undefined; readonly log: string | undefined },
  wait: ProgressOptions,
  usage: string,
): Promise<void> {
  for (const file of files.filter((each) => existsSync(backlogFileOf(each)))) {
    const info = await verifyBackup(file, wait);
    const count = await verifyBacklog(file, info);
    if (target.storage !== undefined) await restoreBacklog(target.storage, file, info, target.log ?? info.log);
    else if (count !== 0)
      throw new UsageError(`${backlogFileOf(file)} holds ${count} tasks, which need PostgreSQL; give --storage`, usage);
  }
}

/** Rejects a backup that the schema's application would never read, because its log has another name. @throws UsageError */
export async function assertOwnLog(
  storage: Storage,
  files: readonly string[],
  wait: ProgressOptions,
  usage: string,
): Promise<void> {
  const name = await recordedName(storage, QUERY_TIMEOUT_MS);
  if (name === null) return;
  for (const file of files) {
    const { log } = await verifyBackup(file, wait);
    if (log === name) continue;
    const owner = `the schema ${storage.schema} belongs to the application ${name}`;
    throw new UsageError(`${file} holds the log ${log}, but ${owner}; give another --schema, or --log ${name}`, usage);
  }
}
