/** Loads a release from `test/versions`, so that a simulated process can run it. */
import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";

/**
 * The release is unpacked inside the package, where it finds its dependencies. It also exports the internal functions
 * that `internals` names.
 */
export async function loadPackedRelease<Exports>(name: string, internals: readonly string[] = []): Promise<Exports> {
  const root = dirname(createRequire(import.meta.url).resolve("fractal-tree/package.json"));
  mkdirSync(join(root, ".vitest-cache"), { recursive: true });
  const folder = mkdtempSync(join(root, ".vitest-cache/old-release-"));
  try {
    const modules = join(folder, "node_modules");
    mkdirSync(modules);
    // GNU tar, which comes with Git for Windows, would take a drive letter for the name of a host.
    execFileSync("tar", ["-xzf", `../../../test/versions/${name}.tgz`], { cwd: modules });
    const bundle = join(modules, "package/index.js");
    for (const internal of internals) exportInternal(bundle, internal);
    return (await import(pathToFileURL(bundle).href)) as Exports;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** The bundle is minified, but gives each function its name back in a call such as `s(rbn,"startReplica")`. */
function exportInternal(bundle: string, name: string): void {
  const minified = new RegExp(`\\(([\\w$]+),"${name}"\\)`).exec(readFileSync(bundle, "utf8"))?.[1];
  if (minified === undefined) throw new Error(`the release has no function ${name}`);
  appendFileSync(bundle, `\nexport { ${minified} as ${name} };`);
}
