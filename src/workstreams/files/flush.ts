/**
 * Writes files and folders through to the disk. Without this, a power failure could leave empty files in a target, or
 * take back files that the tree's log already counts as saved or merged.
 *
 * Flushing a file keeps its content. Flushing a folder keeps the names in it, and so the renames into it.
 */
import { open } from "node:fs/promises";
import { codeOf } from "../../base/mishaps.js";
import { forEachFile, native, statsOf, unlessMissing } from "./file-system.js";

/** A file may forbid its owner to open it, and some file systems cannot flush a folder. Other errors mean lost data. */
const IMPOSSIBLE: ReadonlySet<string> = new Set(["EACCES", "EPERM", "EINVAL", "ENOTSUP", "EBADF"]);

/** Skips what is missing. A link is kept with its folder. */
export function flush(paths: Iterable<string>): Promise<void> {
  return forEachFile([...new Set(paths)], (path) => unlessMissing(flushOne(path)).catch(unlessImpossible));
}

function unlessImpossible(error: unknown): void {
  if (!IMPOSSIBLE.has(codeOf(error))) throw error;
}

async function flushOne(path: string): Promise<void> {
  const stats = await statsOf(path);
  // Windows flushes no folders, and only files that are open for writing.
  const isWindows = process.platform === "win32";
  if (stats === null || !(stats.isFile() || (stats.isDirectory() && !isWindows))) return;
  const handle = await open(native(path), isWindows ? "r+" : "r");
  await handle.sync().finally(() => handle.close());
}
