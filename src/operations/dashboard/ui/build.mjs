/** Bundles the page into the module dist/dashboard/files.js, with the licences of the libraries that go into it. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { build } from "esbuild";
import { minifySync } from "rolldown/utils";

/** Calls of `createElement` are smaller than those of the automatic JSX runtime, which name every list of children. */
const CLASSIC_JSX = `/* @jsxRuntime classic @jsx jsxElement @jsxFrag JsxFragment */ import { createElement as jsxElement, Fragment as JsxFragment } from "preact";`;
const loadTsx = ({ path }) => ({ loader: "tsx", contents: CLASSIC_JSX + readFileSync(path, "utf8") });

/** Minifies a script again, which takes another 3 % off its compressed size. */
function smaller(path, text) {
  if (!path.endsWith(".js")) return text;
  const { code, errors } = minifySync(path, text, { module: true, compress: { target: "es2023" } });
  if (errors.length > 0) throw new Error(`${path} could not be minified: ${errors[0].message}`);
  return code;
}

const { metafile, outputFiles } = await build({
  entryPoints: [
    "src/operations/dashboard/ui/app.tsx",
    "src/operations/dashboard/ui/inspector.ts",
    "src/operations/dashboard/ui/graph-layout.ts",
    "src/operations/dashboard/ui/icon.svg",
  ],
  outdir: "dist/dashboard",
  bundle: true,
  minify: true,
  format: "esm",
  target: "es2023",
  loader: { ".svg": "copy" },
  plugins: [{ name: "classic-jsx", setup: (plugin) => plugin.onLoad({ filter: /\.tsx$/ }, loadTsx) }],
  metafile: true,
  write: false,
});
const files = Object.fromEntries(outputFiles.map(({ path, text }) => [basename(path), smaller(path, text)]));
mkdirSync("dist/dashboard", { recursive: true });
writeFileSync("dist/dashboard/files.js", `export const files = ${JSON.stringify(files)};\n`);
const folders = Object.keys(metafile.inputs).flatMap((file) => /.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []);
const licences = [...new Set(folders)].map((folder) => `${folder}\n\n${readFileSync(`${folder}/LICENSE`, "utf8")}`);
writeFileSync("dist/dashboard/LICENSES.txt", licences.join("\n"));
