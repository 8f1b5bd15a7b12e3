/**
 * The package's entry points as one object, from this checkout or from a tarball in test/versions. A tarball uses this
 * checkout's node_modules, so a dependency that only it needs must stay as a devDependency.
 */
import { execFile } from "node:child_process";
import { mkdir, mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { inject } from "vitest";
import { entryPointsOf, importAll, type Release } from "./entry-points.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** The module URLs of `"current"`, or of a tarball, which is unpacked below this package so that it finds its dependencies. */
export async function modulesOf(name: string): Promise<readonly string[]> {
  if (name === "current") return entryPointsOf(ROOT);
  const folder = join(await mkdtemp(join(inject("programs"), name)), "node_modules");
  await mkdir(folder);
  await promisify(execFile)("tar", ["-xzf", join(ROOT, `test/versions/${name}.tgz`), "-C", folder]);
  return [pathToFileURL(join(folder, "package/index.js")).href];
}

export async function loadRelease(name: string): Promise<Release> {
  return importAll(await modulesOf(name));
}
