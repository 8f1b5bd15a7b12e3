/**
 * A copy of the compiled benchmarks whose `fractal-tree` is bundled. The smoke runs start about 150 processes, and loading
 * the package file by file would be half of their CPU time.
 */
import { cp, readFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build } from "esbuild";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** Returns a folder inside `programs`, which is removed with it. */
export async function withBundledPackage(programs: string): Promise<string> {
  const folder = join(programs, "bundled");
  const copy = (part: string): Promise<void> => cp(join(programs, part), join(folder, part), { recursive: true });
  await Promise.all(["benchmarks", "machines", "src", "test"].map(copy));
  // With this manifest, the name of the package resolves to the folder's own `dist`.
  await cp(join(ROOT, "package.json"), join(folder, "package.json"));
  const manifest = JSON.parse(await readFile(join(ROOT, "package.json"), "utf8")) as { readonly exports: object };
  await build({
    absWorkingDir: ROOT,
    entryPoints: JSON.stringify(manifest.exports).match(/dist\/[\w/-]+\.js\b/g) ?? [],
    outbase: "dist",
    outdir: join(folder, "dist"),
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    packages: "external",
    // The dashboard finds its pages through the real package.
    define: { "import.meta.url": JSON.stringify(pathToFileURL(join(ROOT, "dist/src/index.js")).href) },
  });
  return folder;
}
