/** Loads the last release that speaks protocol 2, so that a simulated process can run it. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { createNode } from "../../../src/index.js";

interface OldRelease {
  readonly createNode: typeof createNode;
}

/** It is unpacked inside the package, where it finds its dependencies. */
async function load(): Promise<OldRelease> {
  const root = dirname(createRequire(import.meta.url).resolve("fractal-tree/package.json"));
  mkdirSync(join(root, ".vitest-cache"), { recursive: true });
  const folder = mkdtempSync(join(root, ".vitest-cache/old-release-"));
  try {
    const modules = join(folder, "node_modules");
    mkdirSync(modules);
    execFileSync("tar", ["-xzf", join(root, "test/versions/fb408a5.tgz"), "-C", modules]);
    return (await import(pathToFileURL(join(modules, "package/index.js")).href)) as OldRelease;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

export const OLD_RELEASE = await load();
