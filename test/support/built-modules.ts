/** Tells which source files the bundled package has put into its files. Paths are relative to the package. */
import { readFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { buildSync } from "esbuild";
import { ROOT } from "../package/user-shell.js";

/** Returns the source files whose code is in a built file, as its source map lists them. */
export function sourcesOf(file: string): readonly string[] {
  const map = /^\/\/# sourceMappingURL=(.+)$/m.exec(readFileSync(join(ROOT, file), "utf8"))?.[1];
  if (map === undefined) return []; // it only exports what other files define
  const { sources } = JSON.parse(readFileSync(join(ROOT, dirname(file), map), "utf8")) as { sources: string[] };
  return sources.map((source) => posix.join(dirname(file), source));
}

/** Returns the source files and packages that an import of `entry` loads at once. */
export function loadedBy(entry: string): readonly string[] {
  return importsOf(entry).flatMap((file) => (isBuilt(file) ? sourcesOf(file) : file));
}

function isBuilt(file: string): boolean {
  return file.startsWith("dist/");
}

function importsOf(entry: string): readonly string[] {
  const { inputs } = buildSync({
    absWorkingDir: ROOT,
    entryPoints: [entry],
    bundle: true,
    format: "esm",
    packages: "external",
    metafile: true,
    write: false,
  }).metafile;
  const loaded = new Set([entry]);
  for (const file of loaded)
    for (const { path, kind } of inputs[file]?.imports ?? []) if (kind === "import-statement") loaded.add(path);
  return [...loaded];
}
