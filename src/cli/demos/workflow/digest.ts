/** The work of the demo, on real files. */
import { createHash } from "node:crypto";
import { FileDigester, type ListedFile } from "../demo/files.js";

/** One SHA-256 over those of all files. */
export async function digestAll(folder: string, files: readonly ListedFile[], signal: AbortSignal): Promise<string> {
  const [digester, hash] = [new FileDigester(folder), createHash("sha256")];
  for (const { path } of files) {
    signal.throwIfAborted();
    hash.update((await digester.digest(path)).sha256);
  }
  return hash.digest("hex");
}
