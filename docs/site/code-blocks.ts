/** Finds the Markdown pages of the manual and the fenced code blocks in them. */
import { readdirSync } from "node:fs";
import { join } from "node:path";

export interface CodeBlock {
  readonly language: string;
  /** The line of the page on which the code begins, counted from 1. */
  readonly line: number;
  readonly code: string;
  /** The file name in the block's first line, such as `// orders.ts`; null if there is none. */
  readonly file: string | null;
}

const FENCED = /^( *)```(\w*).*\n([\s\S]*?)^\1```$/gm;
const FILE_NAME = /^\/\/ ([\w.-]+\.[cm]?[jt]s)\n/;

/** Lists the pages by their paths from the repository's root. */
export function manualPages(root: string): readonly string[] {
  const files = readdirSync(join(root, "docs"), { recursive: true, encoding: "utf8" });
  const pages = files.filter((file) => file.endsWith(".md")).map((file) => `docs/${file}`);
  return ["README.md", "CONTRIBUTING.md", "CHANGELOG.md", ...pages.toSorted()];
}

export function codeBlocksIn(markdown: string): readonly CodeBlock[] {
  return Array.from(markdown.matchAll(FENCED), ({ 1: indent = "", 2: language = "", 3: text = "", index }) => {
    const code = text.replaceAll(new RegExp(`^${indent}`, "gm"), "");
    const line = markdown.slice(0, index).split("\n").length + 1;
    return { language, line, code, file: FILE_NAME.exec(code)?.[1] ?? null };
  });
}
