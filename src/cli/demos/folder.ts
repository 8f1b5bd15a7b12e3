/** The folder that a demo digests. */
import { existsSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { packagePath } from "../package-path.js";
import { UsageError } from "../usage.js";

/** By the option `--dir`. @throws UsageError */
export function folderOf(dir: string | undefined, usage: string): string {
  return dir === undefined ? defaultFolder(usage) : requireFolder(dir, usage);
}

function requireFolder(dir: string, usage: string): string {
  if (dir === "") throw new UsageError("--dir: the folder is missing", usage);
  const folder = resolve(dir);
  if (!existsSync(folder)) throw new UsageError(`--dir: there is no folder ${folder}`, usage);
  if (!statSync(folder).isDirectory()) throw new UsageError(`--dir: ${folder} is not a folder`, usage);
  return folder;
}

function defaultFolder(usage: string): string {
  const found = [resolve("node_modules"), packagePath("node_modules")].find((folder) => existsSync(folder));
  if (found === undefined) throw new UsageError("there is no node_modules here; give --dir", usage);
  return found;
}
