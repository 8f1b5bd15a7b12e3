/**
 * The package's entry points as one object, from this checkout or from a tarball in test/versions. A tarball uses this
 * checkout's node_modules, so a dependency that only it needs must stay as a devDependency.
 */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rename } from "node:fs/promises";
import { join, relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { inject } from "vitest";
import { entryPointsOf, importAll, type Release } from "./entry-points.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** The latest release, 0.13.0. It has this build's wire version. */
export const PREVIOUS = "d29c8da2";

/** The folders of `frozen`, oldest first. */
export const RECORDED = [
  "fb408a5",
  "13405a03",
  "9c5d8c58",
  "ffb50437", // 0.2.0
  "14d962d3", // 0.3.0
  "ca6f2a5a", // 0.4.0
  "d39edd44", // 0.5.0
  "60b15800", // 0.6.0
  "e67a37e7", // 0.7.0
  "cc7d8752", // 0.8.0
  "e6e273f1", // 0.9.0
  "b4eaf577", // 0.10.0
  "86c32b17", // 0.11.0
  "57807d9c", // 0.12.0
  "d29c8da2", // 0.13.0
];

/** The last release of the wire version before this build's, 0.12.0. */
export const FORMER_WIRE = "wire-4";

/**
 * Unpacks a tarball, once for all test files, and returns the package's folder. It lies below this package so that it
 * finds its dependencies, and in a node_modules folder so that Vitest does not transform it.
 */
async function unpacked(name: string): Promise<string> {
  const modules = join(inject("programs"), "releases/node_modules");
  const folder = join(modules, name);
  if (existsSync(folder)) return folder;
  await mkdir(modules, { recursive: true });
  const draft = await mkdtemp(`${folder}-`);
  // GNU tar, which comes with Git for Windows, would take a drive letter for the name of a host.
  const archive = relative(draft, join(ROOT, `test/versions/${name}.tgz`));
  await promisify(execFile)("tar", ["-xzf", archive], { cwd: draft });
  await rename(join(draft, "package"), folder).catch((error: unknown) => {
    if (!existsSync(folder)) throw error; // Otherwise another test file was faster.
  });
  return folder;
}

/** The module URLs of `"current"`, or of a tarball. */
export async function modulesOf(name: string): Promise<readonly string[]> {
  if (name === "current") return entryPointsOf(inject("programs"));
  return [pathToFileURL(join(await unpacked(name), "index.js")).href];
}

export async function loadRelease(name: string): Promise<Release> {
  return importAll(await modulesOf(name));
}
