/** Loads the builds that a comparison runs. A _build_ is this checkout's `dist`, or a release in `test/versions`. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Transport } from "../../../src/index.js";
import { entryPointsOf, importAll, type Release } from "../../compat/entry-points.js";
import { loadPackedRelease } from "../packed-release.js";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

/** The name of this checkout's build. */
export const CURRENT = "current";

export type Library = Release & {
  /** Lets the nodes on a simulated transport have local sessions. The simulator itself does this for this checkout's `dist`. */
  readonly markAsOwn?: (transport: Transport) => void;
};

export interface Build {
  readonly name: string;
  readonly api: Library;
}

export function buildNames(): string[] {
  const archives = readdirSync(join(ROOT, "test/versions")).filter((file) => /^[\da-f]+\.tgz$/.test(file));
  return [CURRENT, ...archives.map((file) => file.replace(".tgz", ""))];
}

export async function loadBuild(name: string): Promise<Build> {
  const api = name === CURRENT ? await importAll(entryPointsOf(ROOT)) : await loadPackedRelease<Library>(name);
  return { name, api };
}
