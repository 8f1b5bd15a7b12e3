/** Finds the files of this package. A module cannot use a path relative to itself, because the build moves its code. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";

/** Returns the absolute path of a file or folder, given its path within the package. */
export function packagePath(path: string): string {
  let folder = import.meta.dirname;
  while (!existsSync(join(folder, "package.json"))) folder = dirname(folder);
  return join(folder, path);
}
