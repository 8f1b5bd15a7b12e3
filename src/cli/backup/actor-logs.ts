/** `fractal-tree backup --actors`: backs up the catalog of kinds and the shards that it names, or checks such a set. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { shardLogsIn } from "../../actors/state/log/catalog.js";
import { catalogLog } from "../../actors/state/log/names.js";
import { RequestRefusedError } from "../../errors.js";
import { type BackupFileOptions, loadBackup, unreadable } from "../../log/backup/file.js";
import type { BackupInfo } from "../../log/backup/format.js";
import { beginOperation, filePath, type ProgressOptions } from "../../log/backup/progress.js";
import { BACKUP_SUFFIX, type SavedBackup, saveSet } from "../../log/backup/save-set.js";
import { assertWholeSets } from "../../log/backup/sets.js";

export type TakeBackup = (log: string, options: BackupFileOptions) => Promise<BackupInfo>;

/** `options.file` is the folder. A shard that no host has ever claimed has no log, and gets no file. */
export async function backupActors(
  prefix: string,
  take: TakeBackup,
  options: BackupFileOptions,
): Promise<SavedBackup[]> {
  using operation = beginOperation("the backup of the actors", options, ["file", "overwrite"]);
  filePath("file", options.file);
  const catalog = catalogLog(prefix);
  return await saveSet(catalog, options, async (draftOf) => {
    const save = (log: string): Promise<BackupInfo> =>
      take(log, { ...options, file: draftOf(log), signal: operation.deadline.signal });
    const saved = [await save(catalog)];
    for (const log of shardLogsIn(prefix, (await loadBackup(draftOf(catalog), operation)).image.tables)) {
      try {
        saved.push(await save(log));
      } catch (error) {
        if (!(error instanceof RequestRefusedError && error.reason === "UNKNOWN_LOG")) throw error;
      }
    }
    return saved;
  });
}

/** Checks every backup in a folder, and that none of the actors' files is missing. @throws RequestRefusedError */
export async function verifyActors(prefix: string, dir: string, options: ProgressOptions): Promise<SavedBackup[]> {
  using operation = beginOperation("the check of a set of backups", options, []);
  const names = await readdir(dir).catch((error: unknown) => Promise.reject(unreadable(dir, error)));
  const backups: SavedBackup[] = [];
  for (const name of new Set([catalogLog(prefix) + BACKUP_SUFFIX, ...names.toSorted()])) {
    const file = join(dir, name);
    if (name.endsWith(BACKUP_SUFFIX)) backups.push({ file, ...(await loadBackup(file, operation)).info });
  }
  assertWholeSets(backups);
  return backups;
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
