/** Bundles the page into dist/dashboard, with the licences of the libraries that go into it. */
import { readFileSync, writeFileSync } from "node:fs";
import { build } from "esbuild";

const { metafile } = await build({
  entryPoints: [
    "src/dashboard/ui/app.tsx",
    "src/dashboard/ui/inspector.ts",
    "src/dashboard/ui/graph-layout.ts",
    "src/dashboard/ui/icon.svg",
  ],
  outdir: "dist/dashboard",
  bundle: true,
  minify: true,
  format: "esm",
  target: "es2023",
  loader: { ".svg": "copy" },
  metafile: true,
});
const folders = Object.keys(metafile.inputs).flatMap((file) => /.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []);
const licences = [...new Set(folders)].map((folder) => `${folder}\n\n${readFileSync(`${folder}/LICENSE`, "utf8")}`);
writeFileSync("dist/dashboard/LICENSES.txt", licences.join("\n"));
