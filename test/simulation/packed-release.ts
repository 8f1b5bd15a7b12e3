/** Loads a release from `test/versions`, so that a simulated process can run it. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";

/** The release is unpacked inside the package, where it finds its dependencies. */
export async function loadPackedRelease<Exports>(name: string): Promise<Exports> {
  const root = dirname(createRequire(import.meta.url).resolve("fractal-tree/package.json"));
  mkdirSync(join(root, ".vitest-cache"), { recursive: true });
  const folder = mkdtempSync(join(root, ".vitest-cache/old-release-"));
  try {
    const modules = join(folder, "node_modules");
    mkdirSync(modules);
    // GNU tar, which comes with Git for Windows, would take a drive letter for the name of a host.
    execFileSync("tar", ["-xzf", `../../../test/versions/${name}.tgz`], { cwd: modules });
    return (await import(pathToFileURL(join(modules, "package/index.js")).href)) as Exports;
  } finally {
    rmSync(folder, { recursive: true });
  }
}
