/** `fractal-tree backup --all` and `--actors`: backs up several logs as one set of files, or checks such a set. */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { shardLogsIn } from "../../actors/state/log/catalog.js";
import { catalogLog } from "../../actors/state/log/names.js";
import { RequestRefusedError } from "../../base/errors.js";
import { type BackupFileOptions, loadBackup, unreadable } from "../../log/backup/file.js";
import type { BackupInfo } from "../../log/backup/format.js";
import { beginOperation, filePath, type Operation, type ProgressOptions } from "../../log/backup/progress.js";
import { BACKUP_SUFFIX, type SavedBackup, saveSet } from "../../log/backup/save-set.js";
import { assertWholeSets } from "../../log/backup/sets.js";

export type TakeBackup = (log: string, options: BackupFileOptions) => Promise<BackupInfo>;

/** A folder, a database or a server from which logs are saved. */
export interface Source {
  readonly takeLog: TakeBackup;
  /** Returns a function that saves the logs of a set as of one moment, where `takeLog` would not. */
  readonly readSet?: (set: LogSet) => Promise<TakeBackup>;
  /** True if a set's logs can only be saved one after another, while they may change. */
  readonly savesInTurn?: true;
  readonly defaultLog: () => Promise<string>;
  /** Says what a backup of the root's log lacks, and how to save that. Null if it lacks nothing. */
  readonly howToSaveMore: () => Promise<string | null>;
  /** All logs, if the source can list them. */
  readonly logs?: readonly string[];
}

type SetSource = Pick<Source, "takeLog" | "readSet" | "savesInTurn">;

/** The logs of a set. Those that nothing was written to get no file, such as a shard that no host has ever claimed. */
export interface LogSet {
  /** The log whose file lists the others. It must exist. */
  readonly index: string;
  readonly others?: readonly string[];
  /** The prefix of actors whose catalog and shards belong to the set. */
  readonly actors?: string;
}

/** `options.file` is the folder. */
export async function backupSet(set: LogSet, source: SetSource, options: BackupFileOptions): Promise<SavedBackup[]> {
  const take = (await source.readSet?.(set)) ?? source.takeLog;
  using operation = beginOperation("the backup of the logs", options, ["file", "overwrite"]);
  filePath("file", options.file);
  const { index, others = [], actors } = set;
  const takeIfWritten = async (log: string, file: string): Promise<BackupInfo | undefined> => {
    try {
      return await take(log, { ...options, file, overwrite: true, signal: operation.deadline.signal });
    } catch (error) {
      if (log === index || !(error instanceof RequestRefusedError && error.reason === "UNKNOWN_LOG")) throw error;
      return undefined;
    }
  };
  return await saveSet(index, options, async (draftOf) => {
    const saved: BackupInfo[] = [];
    const save = async (log: string): Promise<void> => {
      const info = await takeIfWritten(log, draftOf(log));
      if (info !== undefined) saved.push(info);
    };
    const actorLogs: string[] = [];
    if (actors !== undefined) {
      const catalog = catalogLog(actors);
      await save(catalog);
      const shards = saved.length === 0 ? [] : await shardsOf(actors, draftOf(catalog), operation);
      for (const log of shards) await save(log);
      actorLogs.push(catalog, ...shards);
    }
    for (const log of [index, ...others]) if (!saved.some((each) => each.log === log)) await save(log);
    if (source.savesInTurn === true)
      await assertUnchanged(actorLogs, saved, (log) => takeIfWritten(log, `${draftOf(index)}.again`));
    return saved;
  });
}

/**
 * Reads the actors' logs a second time. If none has moved, the set shows the moment at which its last log was saved.
 * Otherwise a message could be in its receiver's log and not in its sender's, or the other way round.
 *
 * @throws RequestRefusedError
 */
async function assertUnchanged(
  logs: readonly string[],
  saved: readonly BackupInfo[],
  takeAgain: (log: string) => Promise<BackupInfo | undefined>,
): Promise<void> {
  const ends = new Map(saved.map(({ log, position }) => [log, position.index]));
  for (const log of logs) {
    if ((await takeAgain(log))?.position.index === ends.get(log)) continue;
    const message = `a host wrote to the log ${log} during the backup, so nothing was saved; stop the hosts of the actors, and run the command again`;
    throw new RequestRefusedError({ code: "BACKUP_UNAVAILABLE", message });
  }
}

async function shardsOf(prefix: string, catalogFile: string, operation: Operation): Promise<string[]> {
  return shardLogsIn(prefix, (await loadBackup(catalogFile, operation)).image.tables);
}

/** Checks every backup in a folder, and that no file of their sets or of `logs` is missing. @throws RequestRefusedError */
export async function verifySet(
  dir: string,
  logs: readonly string[],
  options: ProgressOptions,
): Promise<SavedBackup[]> {
  using operation = beginOperation("the check of a set of backups", options, []);
  const required = logs.map((log) => join(dir, log + BACKUP_SUFFIX));
  const backups: SavedBackup[] = [];
  for (const file of new Set([...required, ...(await backupsIn(dir))]))
    backups.push({ file, ...(await loadBackup(file, operation)).info });
  assertWholeSets(backups);
  return backups;
}

export async function isFolder(path: string): Promise<boolean> {
  return (await stat(path).catch(() => null))?.isDirectory() === true;
}

/** Replaces each folder by the backups in it. @throws RequestRefusedError */
export async function expandFolders(paths: readonly string[]): Promise<string[]> {
  const files: string[] = [];
  for (const path of paths) files.push(...((await isFolder(path)) ? await backupsIn(path) : [path]));
  return files;
}

/** Leaves out hidden files, as the pattern `*.backup` does in a shell. macOS adds such files to archives. */
async function backupsIn(dir: string): Promise<string[]> {
  const names = await readdir(dir).catch((error: unknown) => Promise.reject(unreadable(dir, error)));
  const backups = names.filter((name) => name.endsWith(BACKUP_SUFFIX) && !name.startsWith("."));
  if (backups.length > 0) return backups.toSorted().map((name) => join(dir, name));
  const message = `${dir} has no file *${BACKUP_SUFFIX}; give the folder that "fractal-tree backup" wrote`;
  throw new RequestRefusedError({ code: "BACKUP_UNREADABLE", message });
}

/** Moves the catalogs to the end. Hosts read the catalog first, and in a set without a member list only its name shows it. */
export function catalogsLast(files: readonly string[]): string[] {
  const suffix = catalogLog("") + BACKUP_SUFFIX;
  return files.toSorted((one, other) => Number(one.endsWith(suffix)) - Number(other.endsWith(suffix)));
}

/** Says so if a set has no member list, because a missing file then goes unnoticed. */
export function warnOfUnlistedSets(backups: readonly BackupInfo[]): void {
  for (const { log, set } of backups) {
    if (set === undefined && log.endsWith(catalogLog("")))
      console.error(`warning: the backup of ${log} does not list its set; check that no shard's file is missing`);
  }
}
