/**
 * The previous release, built from the repository's history as its users got it. Its tarball in `test/versions` is one
 * minified module, so it would not run at the same speed.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const PREVIOUS_VERSION = "0.13.0";
export const PREVIOUS = "d29c8da2";

const SOURCES = ["src", "machines", "package.json", "tsconfig.json"];

/** Returns the folder of the release, and builds it on first use. It uses the dependencies of the checkout at `root`. */
export function previousBuild(root: string): string {
  const folder = join(root, ".bench", PREVIOUS);
  const mark = join(folder, "is-built");
  if (existsSync(mark)) return folder;
  mkdirSync(folder, { recursive: true });
  const run = (program: string, ...args: readonly string[]): void => void execFileSync(program, args, { cwd: folder });
  run("git", "-C", root, "archive", "-o", join(folder, "sources.tar"), PREVIOUS, ...SOURCES);
  run("tar", "-xf", "sources.tar");
  // That release's script expects the folders of `tsc`, whose output only tests load.
  for (const each of ["src", "machines"]) mkdirSync(join(folder, "dist/modules", each), { recursive: true });
  run(process.execPath, "src/build.mjs");
  writeFileSync(mark, "");
  return folder;
}
