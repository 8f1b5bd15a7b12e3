/** Writes files so that a crash leaves either the old content or the new one. */
import { open, realpath, rename, rm, stat, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { randomId } from "../../base/time/clock.js";
import { retryWhileBlocked } from "./blocked-file.js";

/** Writes and syncs a temporary file, then renames it. A symbolic link is followed, and a replaced file keeps its owner. */
export async function writeAtomically(
  path: string,
  data: string | Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  { mode }: { readonly mode?: number } = {},
): Promise<void> {
  const target = await realpath(path).catch(() => path);
  const replaced = await stat(target).catch(() => null);
  const draft = `${target}.${randomId(Math.random, 8)}.tmp`;
  const file = await open(draft, "wx", mode);
  try {
    try {
      await writeFile(file, data);
      // Only a privileged process may give a file away.
      if (replaced !== null) await file.chown(replaced.uid, replaced.gid).catch(() => {});
      await file.sync();
    } finally {
      await file.close();
    }
    await retryWhileBlocked(() => rename(draft, target));
  } catch (error) {
    await rm(draft, { force: true });
    throw error;
  }
  await syncFolder(dirname(target));
}

/** Makes the names in a folder durable. */
export async function syncFolder(dir: string): Promise<void> {
  if (process.platform === "win32") return;
  const folder = await open(dir, "r");
  await folder.sync().finally(() => folder.close());
}
