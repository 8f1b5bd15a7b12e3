/** The path through the manual stays short, and each of its pages leads to the next. */
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { expect, test } from "vitest";

const WORDS_MAX = 15_000;
const README_WORDS_MAX = 1_100;
const PROTOCOL_WORDS_MAX = 999;

const read = (page: string): string => readFileSync(join(import.meta.dirname, "../../docs", page), "utf8");
/** Counts as `wc -w` does. */
const wordsIn = (text: string): number => text.match(/\S+/g)?.length ?? 0;

const index = read("README.md");
const pages = Array.from(index.matchAll(/^\d+\. \[.+?\]\((.+?)\)/gm), ([, page = ""]) => page);

test("the README, the index and the pages of the path have at most 15,000 words", () => {
  expect(pages).toEqual(expect.arrayContaining(["getting-started.md", "operations/production.md"]));
  expect(README_WORDS_MAX + wordsIn([index, ...pages.map(read)].join("\n"))).toBeLessThanOrEqual(WORDS_MAX);
});

test("the README and the page on the protocol stay short", () => {
  expect(wordsIn(read("../README.md"))).toBeLessThanOrEqual(README_WORDS_MAX);
  expect(wordsIn(read("concepts/protocol.md"))).toBeLessThanOrEqual(PROTOCOL_WORDS_MAX);
});

test("each page of the path ends with a link to the next", () => {
  const nextPages = pages.slice(0, -1).map((page) => {
    const [, link = ""] = /\nNext: \[.+\]\((.+)\)\.\n$/.exec(read(page)) ?? [];
    return posix.join(posix.dirname(page), link);
  });
  expect(nextPages).toEqual(pages.slice(1));
});
