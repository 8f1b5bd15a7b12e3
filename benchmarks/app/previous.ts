/**
 * The release that the goals compare with, built from the repository's history as its users got it. Its tarball in
 * `test/versions` is one minified module, which loads much faster than that release did.
 */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { compiledFolder } from "../harness/child-process.js";

export const PREVIOUS_VERSION = "0.5.0";
/** Its commit, which also names its variant in the results. */
export const PREVIOUS = "d39edd44";

export type Release = "startApp" | typeof PREVIOUS;

const ROOT_URL = new URL("../../", import.meta.url);
const ROOT = fileURLToPath(ROOT_URL);
const SOURCES = ["src", "machines", "package.json", "tsconfig.json"];

let hasPrograms = false;

/** Returns what to fork so that `fractal-tree` is this release: the program itself, or a copy inside the old package. */
export function programOf(release: Release, program: URL): URL {
  if (release !== PREVIOUS) return program;
  if (!hasPrograms) install(join(compiledFolder(), PREVIOUS));
  hasPrograms = true;
  return new URL(`${PREVIOUS}/${program.href.slice(ROOT_URL.href.length)}`, ROOT_URL);
}

function install(folder: string): void {
  if (!existsSync(join(folder, "dist/modules/machines/package.json"))) build(folder);
  for (const each of ["benchmarks", "test"])
    cpSync(join(compiledFolder(), each), join(folder, each), { recursive: true });
}

function build(folder: string): void {
  mkdirSync(folder, { recursive: true });
  const run = (program: string, ...args: readonly string[]): void => void execFileSync(program, args, { cwd: folder });
  run("git", "-C", ROOT, "archive", "-o", join(folder, "sources.tar"), PREVIOUS, ...SOURCES);
  run("tar", "-xf", "sources.tar");
  // The script expects the folders of `tsc`, whose output only tests load.
  for (const each of ["src", "machines"]) mkdirSync(join(folder, "dist/modules", each), { recursive: true });
  run(process.execPath, "src/build.mjs");
}
