/** The names that a built checkout exports, and those of them that its user docs show. Each is a line `KIND ENTRY NAME`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { globSync } from "tinyglobby";

interface Manifest {
  readonly name: string;
  readonly exports: Readonly<Record<string, string | { readonly types: string; readonly default: string }>>;
}

export async function exportedNames(checkout: string): Promise<string[]> {
  const read = (file: string): string => readFileSync(join(checkout, file), "utf8");
  const manifest = JSON.parse(read("package.json")) as Manifest;
  const lines: string[] = [];
  for (const [subpath, files] of Object.entries(manifest.exports)) {
    if (typeof files === "string") continue;
    const values = Object.keys((await import(pathToFileURL(join(checkout, files.default)).href)) as object);
    const lists = read(files.types).match(/(?<=^export (?:type )?\{)[^}]*/gm) ?? [];
    const declared = lists.join().match(/\w+(?=\s*(?:,|$))/g) ?? [];
    for (const name of new Set([...values, ...declared]))
      lines.push(`${values.includes(name) ? "value" : "type"} ${manifest.name}${subpath.slice(1)} ${name}`);
  }
  return lines.toSorted();
}

/** A name is shown if an example, or the code or a heading of a page, spells it. */
export async function shownNames(checkout: string): Promise<string[]> {
  const ignore = ["**/node_modules", "docs/{internals,site}"];
  const textsOf = (patterns: string[]): string[] =>
    globSync(patterns, { cwd: checkout, ignore, absolute: true }).map((file) => readFileSync(file, "utf8"));
  const pages = textsOf(["README.md", "{docs,examples}/**/*.md"]);
  const code = pages.flatMap((page) => page.match(/^```[^]*?^```|`[^`\n]+`|^#+ \w+$/gm) ?? []);
  const words = new Set([...code, ...textsOf(["examples/**/*.{ts,tsx,mjs}"])].join(" ").match(/\w+/g));
  return (await exportedNames(checkout)).filter((line) => words.has(line.slice(line.lastIndexOf(" ") + 1)));
}
