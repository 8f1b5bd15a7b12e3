/** `fractal-tree backup --actors`: backs up the catalog of kinds, and then each shard that the catalog names. */
import { join } from "node:path";
import { shardLogsIn } from "../../actors/state/log/catalog.js";
import { catalogLog } from "../../actors/state/log/names.js";
import { RequestRefusedError } from "../../errors.js";
import { type BackupFileOptions, loadBackup } from "../../log/backup/file.js";
import type { BackupInfo } from "../../log/backup/format.js";
import { beginOperation } from "../../log/backup/progress.js";

export type TakeBackup = (log: string, options: BackupFileOptions) => Promise<BackupInfo>;

type Saved = BackupInfo & { readonly file: string };

/** `options.file` is the folder. A shard that no host has ever claimed has no log, and gets no file. */
export async function backupActors(prefix: string, take: TakeBackup, options: BackupFileOptions): Promise<Saved[]> {
  using operation = beginOperation("the backup of the actors", options, ["file", "overwrite"]);
  const save = async (log: string): Promise<Saved> => {
    const file = join(options.file, `${log}.backup`);
    return { file, ...(await take(log, { ...options, file, signal: operation.deadline.signal })) };
  };
  const catalog = await save(catalogLog(prefix));
  const saved = [catalog];
  for (const log of shardLogsIn(prefix, (await loadBackup(catalog.file, operation)).image.tables)) {
    try {
      saved.push(await save(log));
    } catch (error) {
      if (!(error instanceof RequestRefusedError && error.reason === "UNKNOWN_LOG")) throw error;
    }
  }
  return saved;
}
