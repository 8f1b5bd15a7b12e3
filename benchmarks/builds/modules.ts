/** Loads the modules of a build, which is the folder of a built checkout or of an installed package. */
import { realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type * as Tree from "fractal-tree";
import type * as App from "fractal-tree/app";
import type * as Nats from "fractal-tree/nats";
import type * as Workflows from "fractal-tree/workflows";
import type * as XState from "xstate";

interface Modules {
  readonly "fractal-tree": typeof Tree;
  readonly "fractal-tree/app": typeof App;
  readonly "fractal-tree/nats": typeof Nats;
  readonly "fractal-tree/workflows": typeof Workflows;
  readonly xstate: typeof XState;
}

/** The folder of this checkout. */
export const THIS_BUILD = dirname(createRequire(import.meta.url).resolve("fractal-tree/package.json"));

export async function load<Name extends keyof Modules>(folder: string, name: Name): Promise<Modules[Name]> {
  return (await import(pathToFileURL(pathOf(folder, name)).href)) as Modules[Name];
}

/** Node.js also searches the folders above, so a wrong path within a checkout would silently load that checkout. */
export function isBuild(folder: string): boolean {
  try {
    return pathOf(folder, "fractal-tree").startsWith(resolve(realpathSync(folder), "dist"));
  } catch {
    return false;
  }
}

function pathOf(folder: string, name: keyof Modules): string {
  return createRequire(resolve(folder, "package.json")).resolve(name);
}
