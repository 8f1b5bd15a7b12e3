/**
 * The programs that tests and chaos runs start as processes, compiled once for all: loading TypeScript would cost each
 * process more than a second of a core, and there are hundreds.
 */
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { TestProject } from "vitest/node";
import { bundle, bundlePackage } from "./bundled-package.js";
import { transpile } from "./transpile.js";

const PACKAGE = fileURLToPath(new URL("../..", import.meta.url));

/** Programs that import from `src`, not from `fractal-tree`. Each is replaced by a bundle of its own. */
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

/**
 * Inside the package, so that programs find its dependencies. They get `fractal-tree` as a bundle of the built package
 * at `library`.
 */
export async function compilePrograms(library: string = PACKAGE): Promise<Programs> {
  const cache = join(PACKAGE, ".vitest-cache");
  await mkdir(cache, { recursive: true });
  const folder = await mkdtemp(join(cache, "programs-"));
  transpile(PACKAGE, folder);
  await Promise.all([bundlePackage(folder, library), bundle(SOURCE_PROGRAMS, folder)]);
  return { folder, [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
}

/** Vitest calls it before the first test of a project that needs programs, and what it returns after the last one. */
export default async function setup({ provide }: TestProject): Promise<() => Promise<void>> {
  const programs = await compilePrograms();
  provide("programs", programs.folder);
  return async () => programs[Symbol.asyncDispose]();
}
