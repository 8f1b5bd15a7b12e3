/** Loads a bundled copy of the library, as a framework does that bundles each route by itself. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { buildSync } from "esbuild";
import { scratchFolder } from "./kit.js";

export async function bundled<Module>(subpath: string): Promise<Module> {
  const outfile = join(scratchFolder(), "route.mjs");
  buildSync({
    stdin: { contents: `export * from "${subpath}";`, resolveDir: process.cwd() },
    banner: {
      js: 'import { createRequire as toRequire } from "node:module"; const require = toRequire(import.meta.url);',
    },
    bundle: true,
    platform: "node",
    format: "esm",
    logLevel: "error",
    tsconfigRaw: "{}",
    outfile,
  });
  return import(pathToFileURL(outfile).href);
}
