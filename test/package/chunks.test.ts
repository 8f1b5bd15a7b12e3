/** The bundled package behaves like the modules that it is made of. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { promisify } from "node:util";
import manifest from "fractal-tree/package.json" with { type: "json" };
import { globSync } from "tinyglobby";
import { expect, it } from "vitest";
import { loadedBy, sourcesOf } from "../support/built-modules.js";
import { ROOT } from "./user-shell.js";

const FILES = globSync("dist/{machines,src}/**/*.js", { cwd: ROOT });

const ENTRIES = Object.values(manifest.exports).flatMap((entry) => (typeof entry === "string" ? [] : entry.default));

async function outputOf(program: string, ...flags: readonly string[]): Promise<string> {
  const args = [...flags, "--input-type=module", "-e", program];
  return (await promisify(execFile)(process.execPath, args, { cwd: ROOT })).stdout;
}

/** The bundler writes each import on one line. Reading those is much faster than `loadedBy`, which bundles again. */
const STATIC_IMPORT = /^(?:import |(?:import|export) .* from )"([^"]+)"/gm;

/** Returns the packages that an import of `entry` loads at once. */
function packagesLoadedBy(entry: string): readonly string[] {
  const files = new Set([posix.normalize(entry)]);
  const packages: string[] = [];
  for (const file of files) {
    for (const [, specifier = ""] of readFileSync(join(ROOT, file), "utf8").matchAll(STATIC_IMPORT)) {
      if (specifier.startsWith(".")) files.add(posix.join(posix.dirname(file), specifier));
      else packages.push(specifier);
    }
  }
  return packages;
}

it("holds no module twice, and no dependency", () => {
  const sources = FILES.flatMap(sourcesOf);
  expect(sources).toContain("src/base/errors.ts");
  expect(sources.filter((source, index) => sources.indexOf(source) !== index)).toEqual([]);
  expect(sources.filter((source) => !/^(?:machines|src)\//.test(source))).toEqual([]);
});

it("imports only Node's modules and the packages that it declares", () => {
  const declared = Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies });
  const code = FILES.map((file) => readFileSync(join(ROOT, file), "utf8")).join("\n");
  const packages = new Set(code.match(/(?<=^(?:import|export) .* from ")(?!\.|node:)(?:@[^/]+\/)?[^/"]+/gm));
  expect(packages).toContain("xstate");
  expect([...packages].filter((name) => !declared.includes(name))).toEqual([]);
});

it("loads an optional package only in the entry point that is made for it", () => {
  const isOptional = (name: string): boolean => name in manifest.peerDependencies;
  const loading = ENTRIES.filter((entry) => packagesLoadedBy(entry).some(isOptional));
  expect(loading).toEqual(["./dist/src/opentelemetry.js"]);
});

it("exports the values of each entry point's source, under the same function and class names", async () => {
  const namesIn = (files: readonly string[]): Promise<string> =>
    outputOf(`
      for (const file of ${JSON.stringify(files)})
        for (const [key, value] of Object.entries(await import(file))) console.log(key, value?.name);`);
  const bundled = await namesIn(ENTRIES);
  expect(bundled).toContain("stopOnSignals stopOnSignals\n");
  expect(bundled).toBe(await namesIn(ENTRIES.map((entry) => entry.replace("dist/", "dist/modules/"))));
});

it("embeds the sources of the browser's code, whose absence its tools would warn of", () => {
  const inBrowser = new Set(loadedBy("dist/src/browser.js"));
  const files = FILES.filter((file) => sourcesOf(file).some((source) => inBrowser.has(source)));
  expect(files).not.toEqual([]);
  for (const file of files) {
    const map: unknown = JSON.parse(readFileSync(join(ROOT, `${file}.map`), "utf8"));
    const sourcesContent = sourcesOf(file).map((source) => readFileSync(join(ROOT, source), "utf8"));
    expect(map).toMatchObject({ sourcesContent });
  }
});

it("leads from a stack to the line of the source", async () => {
  const program = `
    import { connectApp } from "fractal-tree/app";
    await connectApp({ misspelt: true }).catch((error) => console.log(error.stack));`;
  const source = "src/app/connect/connect-app.ts";
  const lines = readFileSync(join(ROOT, source), "utf8").split("\n");
  const line = lines.findIndex((text) => text.includes("knownOptions(")) + 1;
  expect(await outputOf(program, "--enable-source-maps")).toContain(`connectApp (${join(ROOT, source)}:${line}:`);
});
