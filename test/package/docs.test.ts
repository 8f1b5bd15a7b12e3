/** The manual's examples compile and its links lead somewhere. `docs/site/check.ts` does the same for single pages. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { globSync } from "tinyglobby";
import { expect, onTestFinished, test } from "vitest";
import { manualPages } from "../../docs/site/code-blocks.js";
import { Guides } from "../../docs/site/guides.js";
import { packedFiles } from "../../docs/site/packed.js";
import { typeErrorsIn } from "../../docs/site/type-check.js";

const ROOT = join(import.meta.dirname, "../..");
const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");
const GUIDES = new Guides(ROOT);
const PACKED_MANUAL = packedFiles(ROOT).filter((file) => /^docs\/.*\.md$/.test(file));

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
  expect(GUIDES.brokenLinks).toEqual([]);
});

test("no packed page links to a file that the package leaves out", () => {
  expect(GUIDES.unpackedLinks).toEqual([]);
});

test("a link out of the package is reported, and a page that is named in a code span is linked on the site", () => {
  const root = mkdtempSync(join(tmpdir(), "fractal-tree-docs-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, "docs/internals"), { recursive: true });
  writeFileSync(join(root, "package.json"), JSON.stringify({ files: ["docs", "!docs/internals"] }));
  writeFileSync(join(root, "docs/a.md"), "# A\n\n[B](internals/b.md) `docs/internals/c.md` `docs/internals/d.md`");
  writeFileSync(join(root, "docs/internals/b.md"), "# B\n\n[A](../a.md) [C](c.md)");
  writeFileSync(join(root, "docs/internals/c.md"), "# C");
  const guides = new Guides(root);
  expect(guides.brokenLinks).toEqual(["docs/a.md: there is no docs/internals/d.md"]);
  expect(guides.unpackedLinks).toEqual([
    expect.stringContaining("docs/a.md: docs/internals/b.md is not in the package"),
  ]);
  expect(guides.pages.get("docs/a.md")?.html).toContain('<a href="internals/c.html"><code>docs/internals/c.md');
});

test("messages and docstrings name only packed pages", () => {
  // The protocol's modules cite their specification in their headers, which no tooltip shows.
  const sources = globSync(["src/**/*.{ts,tsx}", "machines/**/*.ts", "!src/tree/protocol"], { cwd: ROOT });
  const named = sources.flatMap((file) => read(file).match(/\bdocs\/[\w/-]+\.md/g) ?? []);
  expect(named).toContain("docs/operations/troubleshooting.md");
  expect(named.filter((page) => !PACKED_MANUAL.includes(page))).toEqual([]);
});

test("the site's navigation has every packed page, in the index's groups", () => {
  const { pages } = GUIDES;
  const groupOf = (page: string): string | null => pages.get(page)?.group ?? null;
  expect(PACKED_MANUAL.filter((page) => groupOf(page) === null)).toEqual([]);
  expect(groupOf("docs/guides/supervision.md")).toBe("The path");
  expect(groupOf("docs/guides/calls.md")).toBe("Guides: Processes");
  expect(groupOf("docs/operations/raft.md")).toBe("Operations");
  expect(groupOf("docs/internals/protocol.md")).toBeNull();
});

test("the index lists every packed page", () => {
  const index = read("docs/README.md");
  const pages = PACKED_MANUAL.filter((page) => page !== "docs/README.md");
  expect(pages).toContain("docs/getting-started.md");
  expect(pages.filter((page) => !index.includes(`](${page.slice("docs/".length)})`))).toEqual([]);
});
