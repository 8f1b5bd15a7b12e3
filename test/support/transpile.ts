/** Compiles the project's modules one by one, without a type check, for programs that run without a TypeScript loader. */
import { createHash } from "node:crypto";
import { copyFileSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type * as Esbuild from "esbuild";

const FOLDERS = ["benchmarks", "examples", "machines", "src", "test"];

/** The examples for NestJS and Next.js need the compiler settings of their frameworks. */
const SKIPPED = new Set(["node_modules", "nestjs", "nextjs"]);

/** A change of one of these files can change what every module compiles to. */
const SETTINGS = ["package-lock.json", "tsconfig.json"];

/**
 * Writes each module of the checkout at `root` that is not a test to the same relative path in `folder`. Compiling them
 * all takes longer than most test files, so the results are cached by their sources' content.
 */
export function transpile(root: string, folder: string): void {
  const files = FOLDERS.flatMap((each) => filesIn(root, each));
  const modules = files.filter((file) => /(?<!\.test|\.d)\.ts$/.test(file));
  const cache = join(root, ".vitest-cache", "transpiled", digestOf(root, SETTINGS));
  const entries = modules.map((file) => ({
    file,
    cached: join(cache, digestOf(root, [file])),
    output: join(folder, file.replace(/\.ts$/, ".js")),
  }));
  const missing = entries.filter(({ cached }) => !existsSync(cached));
  compile(
    root,
    missing.map(({ file }) => file),
    folder,
  );
  for (const { output, cached } of missing) copyAtomically(output, cached);
  for (const { cached, output } of entries) copyAtomically(cached, output);
  for (const file of files) if (/\.(mjs|tgz)$/.test(file)) cpSync(join(root, file), join(folder, file));
}

function compile(root: string, entryPoints: string[], outdir: string): void {
  if (entryPoints.length === 0) return;
  // Not at the top, because benchmarks time the start of processes that import this module.
  const { buildSync } = createRequire(import.meta.url)("esbuild") as typeof Esbuild;
  buildSync({ absWorkingDir: root, entryPoints, outbase: ".", outdir, target: "node20" });
}

function digestOf(root: string, files: string[]): string {
  const hash = createHash("sha256");
  for (const file of files) hash.update(file).update(readFileSync(join(root, file)));
  return hash.digest("hex").slice(0, 32);
}

/** Several runs may share the cache. */
function copyAtomically(from: string, to: string): void {
  const temporary = `${to}.${process.pid}`;
  mkdirSync(dirname(to), { recursive: true });
  copyFileSync(from, temporary);
  renameSync(temporary, to);
}

function filesIn(root: string, folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => !SKIPPED.has(name))
    .flatMap((entry) => (entry.isDirectory() ? filesIn(root, `${folder}/${entry.name}`) : `${folder}/${entry.name}`));
}
