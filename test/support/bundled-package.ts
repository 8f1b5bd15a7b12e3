/**
 * A bundled copy of the built package for the processes that tests start. Loading the package file by file takes three
 * times as much CPU, and the tests start hundreds of processes.
 */
import { cp, readFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build, type Plugin } from "esbuild";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** Packages that programs also import themselves, that need their own files, or that are loaded on demand. */
const EXTERNAL = ["xstate", "msgpackr", "ajv", "pg", "pino", "nats", "@opentelemetry/api"];

/** The bundled CommonJS dependencies load Node's modules with `require`. */
const REQUIRE =
  'import { createRequire as makeRequire } from "node:module"; const require = makeRequire(import.meta.url);';

/** The programs that the demos start. */
const DEMO_PROGRAMS = ["*-process", "worker", "digester"].map((name) => `dist/src/cli/demos/**/${name}.js`);

/** Modules that find files next to themselves keep looking in the real package, but demos start bundled programs. */
function keepLocations(folder: string, root: string): Plugin {
  const urlOf = (path: string): URL =>
    pathToFileURL(path.includes("/cli/demos/") ? join(folder, relative(root, path)) : path);
  return {
    name: "keep-locations",
    setup(bundler) {
      bundler.onLoad({ filter: /\/dist\/src\/.*\.js$/ }, async ({ path }) => ({
        contents: (await readFile(path, "utf8"))
          .replaceAll("import.meta.url", JSON.stringify(urlOf(path).href))
          .replaceAll("import.meta.dirname", JSON.stringify(dirname(path))),
      }));
    },
  };
}

/** Writes the bundle and a manifest to `folder`, so that `fractal-tree` resolves to the bundle for programs in it. */
export async function bundlePackage(folder: string, root: string = ROOT): Promise<void> {
  await cp(join(root, "package.json"), join(folder, "package.json"));
  const { exports, bin } = JSON.parse(await readFile(join(root, "package.json"), "utf8")) as Record<string, object>;
  const entryPoints = JSON.stringify([exports, bin]).match(/dist\/[\w/-]+\.js\b/g) ?? [];
  await bundle([...entryPoints, ...DEMO_PROGRAMS], folder, root);
}

/** Bundles files of the checkout at `root`, each to the same relative path in `folder`. */
export async function bundle(entryPoints: string[], folder: string, root: string = ROOT): Promise<void> {
  await build({
    absWorkingDir: root,
    entryPoints,
    outbase: ".",
    outdir: folder,
    chunkNames: "chunks/[name]-[hash]",
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "node20",
    external: EXTERNAL,
    banner: { js: REQUIRE },
    plugins: [keepLocations(folder, root)],
  });
}
