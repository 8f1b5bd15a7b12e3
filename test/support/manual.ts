/** Reads the manual. A page is named by its path from `docs`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type CodeBlock, codeBlocksIn } from "../../docs/site/code-blocks.js";

export function readPage(page: string): string {
  return readFileSync(join(import.meta.dirname, "../../docs", page), "utf8");
}

export function blocksOf(page: string): readonly CodeBlock[] {
  return codeBlocksIn(readPage(page));
}

/** Returns the pages of the numbered list under a heading of the index. */
export function pagesUnder(heading: string): readonly string[] {
  const section =
    readPage("README.md")
      .split(/^## /m)
      .find((each) => each.startsWith(`${heading}\n`)) ?? "";
  return Array.from(section.matchAll(/^\d+\. \[.+?\]\((.+?)\)/gm), ([, page = ""]) => page);
}
