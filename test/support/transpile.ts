/** Compiles the project's modules one by one, without a type check, for programs that run without a TypeScript loader. */
import { cpSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type * as Esbuild from "esbuild";

const FOLDERS = ["benchmarks", "examples", "machines", "src", "test"];

/** Writes each module of the checkout at `root` that is not a test to the same relative path in `folder`. */
export function transpile(root: string, folder: string): void {
  // Not at the top, because benchmarks time the start of processes that import this module.
  const { buildSync } = createRequire(import.meta.url)("esbuild") as typeof Esbuild;
  const files = FOLDERS.flatMap((each) => filesIn(root, each));
  const entryPoints = files.filter((file) => /(?<!\.test|\.d)\.ts$/.test(file));
  buildSync({ absWorkingDir: root, entryPoints, outbase: ".", outdir: folder, target: "node20" });
  for (const file of files) if (/\.(mjs|tgz)$/.test(file)) cpSync(join(root, file), join(folder, file));
}

function filesIn(root: string, folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => name !== "node_modules")
    .flatMap((entry) => (entry.isDirectory() ? filesIn(root, `${folder}/${entry.name}`) : `${folder}/${entry.name}`));
}
