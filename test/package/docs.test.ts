/** The manual's examples compile and its links lead somewhere. `docs/site/check.ts` does the same for single pages. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { manualPages } from "../../docs/site/code-blocks.js";
import { Guides } from "../../docs/site/guides.js";
import { typeErrorsIn } from "../../docs/site/type-check.js";

const ROOT = join(import.meta.dirname, "../..");
const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

test("every TypeScript block compiles", () => {
  expect(typeErrorsIn(manualPages(ROOT))).toEqual([]);
});

test("a type error is reported with its page and line, also in a list and across the files of a page", () => {
  const folder = mkdtempSync(join(tmpdir(), "fractal-tree-docs-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const page = join(folder, "page.md");
  const price = ["```ts", "// price.ts", "export const price = 1;", "```"];
  const use = ["- Use it:", "  ```ts", '  import { price } from "./price.js";', "  price.trim();", "  ```"];
  writeFileSync(page, [...price, ...use, ""].join("\n"));
  expect(typeErrorsIn([page])).toEqual([expect.stringContaining(`${page}:8: error TS2339`)]);
});

test("every link leads to a file and a heading that exist", () => {
  expect(new Guides(ROOT).brokenLinks).toEqual([]);
});

test("the index lists every page", () => {
  const index = read("docs/README.md");
  const pages = manualPages(ROOT).filter((page) => page.startsWith("docs/") && page !== "docs/README.md");
  expect(pages.filter((page) => !index.includes(`](${page.slice("docs/".length)})`))).toEqual([]);
});
