/** Builds this checkout's sources with a known bug, as one module that a comparison can load beside another build. */
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build, type Plugin } from "esbuild";
import { importAll } from "../../compat/entry-points.js";
import { ROOT } from "../mutations/hunt.js";
import { applyEdit, type Edit, type Mutation } from "../mutations/mutation.js";
import type { Build } from "./builds.js";

/** The entry points that the programs use, and the module of `markAsOwn`. */
const MODULES = ["index", "services", "workflows", "actors", "tree/transport/own-transports"];

export async function buildWith({ name, edits }: Mutation): Promise<Build> {
  // The module lies inside the package, where it finds its dependencies, and Vitest transforms nothing in node_modules.
  const folder = join(ROOT, ".mutations", name);
  const outfile = join(folder, "node_modules/index.mjs");
  const contents = MODULES.map((module) => `export * from "./src/${module}.js";`).join("\n");
  try {
    await build({
      stdin: { contents, resolveDir: ROOT },
      plugins: [editing(edits)],
      bundle: true,
      packages: "external",
      keepNames: true,
      format: "esm",
      platform: "node",
      target: "node20",
      outfile,
    });
    return { name, api: await importAll([pathToFileURL(outfile).href]) };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

function editing(edits: readonly Edit[]): Plugin {
  return {
    name: "mutation",
    setup: (bundler) =>
      bundler.onLoad({ filter: /\.ts$/ }, async ({ path }) => {
        const ofFile = edits.filter(({ file }) => join(ROOT, file) === path);
        if (ofFile.length === 0) return undefined;
        const source = await readFile(path, "utf8");
        return { contents: ofFile.reduce((text, edit) => applyEdit(text, edit), source), loader: "ts" };
      }),
  };
}
