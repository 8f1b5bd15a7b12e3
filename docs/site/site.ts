/** The documentation as a folder of files that needs neither a server nor a network. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Guides } from "./guides.js";
import { toDocument } from "./layout.js";
import type { Page } from "./page.js";
import { Reference } from "./reference.js";

const ROOT = join(import.meta.dirname, "../..");

const ASSETS = {
  "site.css": "docs/site/assets/site.css",
  "search.js": "docs/site/assets/search.js",
  "minisearch.js": "node_modules/minisearch/dist/umd/index.js",
  "mermaid.js": "node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js",
};

/** The package must be built: its types are read from dist/. */
export function writeSite(folder: string): { readonly pages: number; readonly brokenLinks: readonly string[] } {
  const write = (path: string, content: string | Buffer): void => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  };
  const guides = new Guides(ROOT);
  const pages = [...guides.pages.values(), ...new Reference(ROOT).pages];
  for (const page of pages) write(page.path, toDocument(page, pages));
  for (const picture of guides.pictures) write(picture, readFileSync(join(ROOT, picture)));
  for (const [name, file] of Object.entries(ASSETS)) write(`assets/${name}`, readFileSync(join(ROOT, file)));
  // A script, because a page that was opened as a file may fetch nothing.
  write("assets/sections.js", `globalThis.sections = ${JSON.stringify(pages.flatMap(searchable))};`);
  return { pages: pages.length, brokenLinks: guides.brokenLinks };
}

function searchable({ path, group, sections, title: page }: Page): readonly object[] {
  return group === null
    ? []
    : sections.map(({ anchor, title, text }) => ({ id: `${path}#${anchor}`, page, title, text }));
}
