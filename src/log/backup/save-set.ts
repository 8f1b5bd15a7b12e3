/** Writes a set of backups into a folder. The files appear there only when all of them have been taken. */
import { mkdir, mkdtemp, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { randomId } from "../../base/time/clock.js";
import { syncFolder, writeAtomically } from "./atomic-file.js";
import { retryWhileBlocked } from "./blocked-file.js";
import { assertReplaceable, type BackupFileOptions } from "./file.js";
import { type BackupInfo, withSet } from "./format.js";
import { readPieces } from "./pieces.js";

export type SavedBackup = BackupInfo & { readonly file: string };

export const BACKUP_SUFFIX = ".backup";

/**
 * `options.file` is the folder. `takeAll` saves the log `index` and the other members, each to the path that `draftOf`
 * returns. @throws RequestRefusedError
 */
export async function saveSet(
  index: string,
  { file: dir, overwrite = false }: BackupFileOptions,
  takeAll: (draftOf: (log: string) => string) => Promise<readonly BackupInfo[]>,
): Promise<SavedBackup[]> {
  const fileOf = (log: string): string => join(dir, log + BACKUP_SUFFIX);
  assertReplaceable(fileOf(index), overwrite);
  await mkdir(dir, { recursive: true });
  const drafts = await mkdtemp(join(dir, ".unfinished-"));
  const draftOf = (log: string): string => join(drafts, log + BACKUP_SUFFIX);
  try {
    const members = await recordMembership(index, await takeAll(draftOf), draftOf);
    for (const { log } of members) assertReplaceable(fileOf(log), overwrite);
    for (const { log } of members) await retryWhileBlocked(() => rename(draftOf(log), fileOf(log)));
    await syncFolder(dir);
    return members.map((info) => ({ file: fileOf(info.log), ...info }));
  } finally {
    await rm(drafts, { recursive: true, force: true });
  }
}

/** The members are known only at the end, and a Raft member that sends a backup knows nothing of the set. */
async function recordMembership(
  index: string,
  taken: readonly BackupInfo[],
  draftOf: (log: string) => string,
): Promise<BackupInfo[]> {
  const id = randomId(Math.random, 16);
  const logs = taken.map(({ log }) => log);
  const members: BackupInfo[] = [];
  for (const info of taken) {
    const file = draftOf(info.log);
    const member = withSet({ info, bytes: await readPieces(file) }, { id, index, ...(info.log === index && { logs }) });
    await writeAtomically(file, member.bytes.range(), { mode: 0o600 });
    members.push(member.info);
  }
  return members;
}
