/**
 * The file by which a folder's holder announces that it is stopping. A reloading server starts its next replica before
 * the last one has ended, and that start should wait instead of failing. The mark is only a hint: the lock decides.
 */
import { existsSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";

const FILE = "stopping";

/** Synchronous, so that a start right after the call of `stop` finds the mark. */
export function markStopping(dir: string): void {
  try {
    writeFileSync(join(dir, FILE), "");
  } catch {
    // On a full or lost disk, the next start is rejected instead of waiting.
  }
}

export function isMarkedStopping(dir: string): boolean {
  return existsSync(join(dir, FILE));
}

export async function unmarkStopping(dir: string): Promise<void> {
  await rm(join(dir, FILE), { force: true }).catch(() => {});
}
