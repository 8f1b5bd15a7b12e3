/** Finds the Markdown pages of the manual and the fenced code blocks in them. */
import { globSync } from "tinyglobby";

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
  const pages = globSync("docs/**/*.md", { cwd: root });
  return ["README.md", "CONTRIBUTING.md", "CHANGELOG.md", ...pages.toSorted()];
}

export function codeBlocksIn(markdown: string): readonly CodeBlock[] {
  return Array.from(markdown.matchAll(FENCED), ({ 1: indent = "", 2: language = "", 3: text = "", index }) => {
    const code = text.replaceAll(new RegExp(`^${indent}`, "gm"), "");
    const line = markdown.slice(0, index).split("\n").length + 1;
    return { language, line, code, file: FILE_NAME.exec(code)?.[1] ?? null };
  });
}
