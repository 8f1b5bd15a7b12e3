/**
 * The programs that tests and chaos runs start as processes, compiled once for all: loading TypeScript would cost each
 * process more than a second of a core, and there are hundreds.
 */
import { cp, mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import type { TestProject } from "vitest/node";
import { bundle, bundlePackage } from "./bundled-package.js";

const PACKAGE = fileURLToPath(new URL("../..", import.meta.url));
const FOLDERS = ["benchmarks", "examples", "machines", "src", "test"];

/** Programs that import from `src`, not from `fractal-tree`. */
const SOURCE_PROGRAMS = ["test/nats/processes/candidate.ts", "test/nats/processes/node-process.ts"];

declare module "vitest" {
  export interface ProvidedContext {
    /** Folder of the compiled programs; each lies in it where its source lies in the package. */
    readonly programs: string;
  }
}

export interface Programs extends AsyncDisposable {
  readonly folder: string;
}

/** Inside the package, so that programs find its dependencies. They get `fractal-tree` as a bundle. */
export async function compilePrograms(): Promise<Programs> {
  const cache = join(PACKAGE, ".vitest-cache");
  await mkdir(cache, { recursive: true });
  const folder = await mkdtemp(join(cache, "programs-"));
  await Promise.all([transpile(folder), bundlePackage(folder), bundle(SOURCE_PROGRAMS, folder)]);
  return { folder, [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
}

/** Writes each module that is not a test to the same relative path in `folder`, as JavaScript. */
async function transpile(folder: string): Promise<void> {
  const files = (await Promise.all(FOLDERS.map(filesIn))).flat();
  const modules = files.filter((file) => /(?<!\.test|\.d)\.ts$/.test(file) && !SOURCE_PROGRAMS.includes(file));
  await Promise.all([
    build({ absWorkingDir: PACKAGE, entryPoints: modules, outbase: ".", outdir: folder, target: "node20" }),
    ...files.filter((file) => file.endsWith(".mjs")).map((file) => cp(join(PACKAGE, file), join(folder, file))),
  ]);
}

async function filesIn(folder: string): Promise<string[]> {
  const entries = await readdir(join(PACKAGE, folder), { withFileTypes: true });
  const found = entries
    .filter(({ name }) => name !== "node_modules")
    .map(async (entry) => (entry.isDirectory() ? filesIn(`${folder}/${entry.name}`) : [`${folder}/${entry.name}`]));
  return (await Promise.all(found)).flat();
}

/** Vitest calls it before the first test of a project that needs programs, and what it returns after the last one. */
export default async function setup({ provide }: TestProject): Promise<() => Promise<void>> {
  const programs = await compilePrograms();
  provide("programs", programs.folder);
  return async () => programs[Symbol.asyncDispose]();
}
