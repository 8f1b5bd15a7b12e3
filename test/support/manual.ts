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

/** Returns a page's section under a second-level heading, with its subsections. Throws if there is none. */
export function sectionOf(page: string, heading: string): string {
  const sections = readPage(page).split(/^## /m);
  const section = sections.find((each) => each.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page} has no section "${heading}"`);
  return section;
}

/** Returns the pages of the numbered list under a heading of the index. */
export function pagesUnder(heading: string): readonly string[] {
  const section = sectionOf("README.md", heading);
  return Array.from(section.matchAll(/^\d+\. \[.+?\]\((.+?)\)/gm), ([, page = ""]) => page);
}
