/** Bundles the page into the module dist/dashboard/files.js, with the licences of the libraries that go into it. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, resolve } from "node:path";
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

const UI = "src/operations/dashboard/ui";
const classicJsx = { name: "classic-jsx", setup: (plugin) => plugin.onLoad({ filter: /\.tsx$/ }, loadTsx) };

/** The modules that `later-screen.tsx` lends. There, each has the last name of its path. */
const LENT = new Set([
  "preact",
  "preact/hooks",
  ...["api", "clock", "router", "stream", "tree", "parts/controls"].map((file) => resolve(UI, `${file}.js`)),
]);

const borrowing = {
  name: "borrowing",
  setup(plugin) {
    plugin.onResolve({ filter: /./ }, ({ path, resolveDir }) => {
      const target = path.startsWith(".") ? resolve(resolveDir, path) : path;
      return LENT.has(target) ? { namespace: "lent", path: basename(target, ".js") } : undefined;
    });
    plugin.onLoad({ filter: /./, namespace: "lent" }, ({ path }) => ({
      contents: `module.exports = globalThis.lentModules.${path};`,
    }));
  },
};

const SHARED = {
  outdir: "dist/dashboard",
  bundle: true,
  minify: true,
  format: "esm",
  target: "es2023",
  metafile: true,
  write: false,
};
const { metafile, outputFiles } = await build({
  ...SHARED,
  entryPoints: ["app.tsx", "inspector.ts", "graph-layout.ts", "icon.svg"].map((file) => `${UI}/${file}`),
  loader: { ".svg": "copy" },
  plugins: [classicJsx],
});
// The page's one stylesheet has the styles of the later screens too.
const later = await build({
  ...SHARED,
  entryPoints: [`${UI}/later-screens.ts`],
  loader: { ".css": "empty" },
  plugins: [borrowing, classicJsx],
});
const files = Object.fromEntries(
  [...outputFiles, ...later.outputFiles].map(({ path, text }) => [basename(path), smaller(path, text)]),
);
mkdirSync("dist/dashboard", { recursive: true });
writeFileSync("dist/dashboard/files.js", `export const files = ${JSON.stringify(files)};\n`);
const folders = Object.keys(metafile.inputs).flatMap((file) => /.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []);
const licences = [...new Set(folders)].map((folder) => `${folder}\n\n${readFileSync(`${folder}/LICENSE`, "utf8")}`);
writeFileSync("dist/dashboard/LICENSES.txt", licences.join("\n"));
