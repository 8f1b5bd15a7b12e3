/**
 * The programs that tests and chaos runs start as processes, compiled once for all: loading TypeScript would cost each
 * process more than a second of a core, and there are hundreds.
 */
import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { TestProject } from "vitest/node";
import { transpile } from "./transpile.js";

const PACKAGE = fileURLToPath(new URL("../..", import.meta.url));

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
 * Inside the package, so that programs find its dependencies. They get `fractal-tree` as a copy of the built package
 * at `library`, which a later build does not change.
 */
export async function compilePrograms(library: string = PACKAGE): Promise<Programs> {
  const cache = join(PACKAGE, ".vitest-cache");
  await mkdir(cache, { recursive: true });
  const folder = await mkdtemp(join(cache, "programs-"));
  transpile(PACKAGE, folder);
  await copyPackage(library, folder);
  return { folder, [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
}

async function copyPackage(library: string, folder: string): Promise<void> {
  const isRun = (path: string): boolean => path !== join(library, "dist/modules") && !path.endsWith(".d.ts");
  await cp(join(library, "package.json"), join(folder, "package.json"));
  await cp(join(library, "dist"), join(folder, "dist"), { recursive: true, filter: isRun });
}

/** Vitest global setup of each project that needs programs. The first of them compiles the programs for all. */
export default async function setup(project: TestProject): Promise<(() => Promise<void>) | undefined> {
  if ("programs" in project.getProvidedContext()) return undefined;
  const programs = await compilePrograms();
  project.vitest.provide("programs", programs.folder);
  return async () => programs[Symbol.asyncDispose]();
}
