/** `backup` and `restore` with `--storage`: the logs in a PostgreSQL schema. */
import { takeOverConfined } from "../../../machines/tasks/backlog/confined-tasks.js";
import { backupLog } from "../../log/backup/backup.js";
import type { BackupInfo } from "../../log/backup/format.js";
import type { RestoreHooks } from "../../log/backup/restore.js";
import { postgresLog } from "../../log/postgres/postgres-log.js";
import { CONNECTION_OPTIONS } from "../connection.js";
import { applicationName, folderOf, recordedName, type Storage, type StorageFlags, storageOf } from "../storage.js";
import { UsageError } from "../usage.js";
import { leftBehindIn } from "./left-behind.js";
import type { Source } from "./log-sets.js";
import {
  assertTaskFilesPresent,
  restoreBacklog,
  type TaskFiles,
  verifyTaskFiles,
  withBacklog,
} from "./backlog-file.js";
import { rejectFlags } from "./shared.js";

const QUERY_TIMEOUT_MS = 30_000;

/** Where the logs are. With neither a folder nor a database, they are reached over NATS. */
export interface LogLocation {
  readonly dir?: string;
  readonly storage?: Storage;
}

/** `engineFlags` are the command's flags for the other engines. @throws UsageError */
export function logLocationOf(flags: StorageFlags, engineFlags: readonly string[], usage: string): LogLocation {
  const others = ["engine", ...engineFlags, ...Object.keys(CONNECTION_OPTIONS)];
  const dir = folderOf(flags, usage, others);
  if (dir !== undefined) {
    rejectFlags(flags, ["schema"], "with a folder", usage);
    return { dir };
  }
  const storage = storageOf(flags, usage, others);
  if (storage === undefined) return {};
  rejectFlags(flags, others, "with --storage", usage);
  return { storage };
}

interface StoredLogsOptions {
  readonly actors: boolean | undefined;
  readonly usage: string;
}

/** Runs `work` with the schema's logs, and creates no table. @throws UsageError, StateManagerError */
export async function withStoredLogs<Result>(
  storage: Storage,
  { actors = false, usage }: StoredLogsOptions,
  work: (source: Source) => Promise<Result>,
): Promise<Result> {
  if (actors && (await recordedName(storage, QUERY_TIMEOUT_MS)) !== null)
    throw new UsageError("--actors cannot save an application's actors, which are in tables; use pg_dump", usage);
  await using log = postgresLog({ ...storage, autoMigrate: false });
  return await work({
    takeLog: (name, options) => {
      const take = (): Promise<BackupInfo> => backupLog(name, { ...options, log });
      return actors ? take() : withBacklog(storage, { log: name, file: options.file }, take);
    },
    savesInTurn: true,
    defaultLog: () => applicationName(storage, {}, QUERY_TIMEOUT_MS),
    howToSaveMore: async () => {
      await applicationName(storage, {}, QUERY_TIMEOUT_MS);
      return "the actors and workflow runs; use pg_dump";
    },
  });
}

export interface RestoreTarget {
  readonly storage: Storage | undefined;
  /** The name that `--log` gives the log. */
  readonly log: string | undefined;
  readonly partial: boolean;
}

/**
 * Checks that each backup and its backlog fit the target. The backlog is restored before the logs, so that no root finds
 * a log without it. The hooks throw UsageError or Error.
 */
export async function restoreHooksFor({ storage, log, partial }: RestoreTarget, usage: string): Promise<RestoreHooks> {
  const owner = storage === undefined || log !== undefined ? null : await recordedName(storage, QUERY_TIMEOUT_MS);
  let found: { readonly file: string; readonly info: BackupInfo; readonly hasBacklog: boolean } | undefined;
  return {
    check: async (file, { info, image }) => {
      // The schema's application would never read a log with another name.
      if (owner !== null && info.log !== owner) {
        const conflict = `${file} holds the log ${info.log}, but the schema ${storage?.schema} belongs to the application ${owner}`;
        throw new UsageError(`${conflict}; give another --schema, or --log ${owner}`, usage);
      }
      const lost = storage === undefined || partial ? null : leftBehindIn(info, image.tables);
      if (lost !== null) {
        const problem = `${file} holds ${lost}, which an application on PostgreSQL does not read from a log`;
        const remedy = "give --partial to do without them, or if your program does not use startApp";
        throw new UsageError(`${problem}, so nothing was restored; ${remedy}`, usage);
      }
      if (!partial) await assertTaskFilesPresent(file, info, image);
      const files = await verifyTaskFiles(file, info);
      if (storage === undefined) return checkWithoutTables(files, partial, usage);
      if ((files.backlog ?? files.ended ?? files.checkpoints) === undefined) return;
      if (found !== undefined)
        throw new UsageError(
          `${found.file} and ${file} both have a backlog; restore each into its own --schema`,
          usage,
        );
      found = { file, info, hasBacklog: files.backlog !== undefined };
    },
    beforeWrite: async () => {
      if (storage !== undefined && found !== undefined)
        await restoreBacklog(storage, found.file, found.info, log ?? found.info.log);
    },
    amend: ({ checksum }, tables, term) => {
      // Tasks that `--partial` gives up never end, so they would fill their quotas for good.
      const hasBacklog = found?.info.checksum === checksum && found.hasBacklog;
      return hasBacklog ? takeOverConfined(tables, term) : [];
    },
  };
}

/** Only PostgreSQL has tables for these files. A move to another storage may give up ended tasks, but no waiting one. */
function checkWithoutTables({ backlog, ended, checkpoints }: TaskFiles, partial: boolean, usage: string): void {
  if (backlog !== undefined && backlog.tasks > 0)
    throw new UsageError(`${backlog.file} holds ${backlog.tasks} tasks, which need PostgreSQL; give --storage`, usage);
  if (checkpoints !== undefined && !partial) {
    const problem = `${checkpoints.file} holds ${checkpoints.count} checkpoints, which need PostgreSQL`;
    throw new UsageError(`${problem}; give --storage, or --partial to let their work run again`, usage);
  }
  if (ended === undefined) return;
  console.error(
    `warning: ${ended.file} needs PostgreSQL, so of its ${ended.tasks} ended tasks only the latest, which the log has too, are restored`,
  );
}
