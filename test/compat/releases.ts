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

/** The latest release, 0.12.0. */
export const PREVIOUS = "57807d9c";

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
