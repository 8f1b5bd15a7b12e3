/** The two paths through the manual meet, each of their pages leads to the next, and the first path stays short. */
import { posix } from "node:path";
import { describe, expect, test } from "vitest";
import { pagesUnder, readPage } from "../support/manual.js";

const README_WORDS_MAX = 1_200;
const FIRST_PATH_WORDS_MAX = 5_000;
const FIRST_PATH = "Build a supervised service";
const MEETING_PAGE = "guides/choosing-a-tool.md";

const PATHS = [
  { heading: FIRST_PATH, required: ["nodes-tutorial.md", "guides/supervision.md", "guides/embedding.md"] },
  {
    heading: "Build an application",
    required: ["getting-started.md", MEETING_PAGE, "guides/live-actors.md", "operations/production.md"],
  },
];

/** Counts as `wc -w` does. */
const wordsIn = (text: string): number => text.match(/\S+/g)?.length ?? 0;

describe.each(PATHS)("the path $heading", ({ heading, required }) => {
  const pages = pagesUnder(heading);

  test("has its main pages", () => {
    expect(pages).toEqual(expect.arrayContaining(required));
  });

  test("ends each page with a link to the next", () => {
    const nextPages = pages.slice(0, -1).map((page) => {
      const [, link = ""] = /\nNext: \[.+\]\((.+)\)\.\n$/.exec(readPage(page)) ?? [];
      return posix.join(posix.dirname(page), link);
    });
    expect(nextPages).toEqual(pages.slice(1));
  });
});

test(`the README has at most ${README_WORDS_MAX} words`, () => {
  expect(wordsIn(readPage("../README.md"))).toBeLessThanOrEqual(README_WORDS_MAX);
});

test(`the first path has at most ${FIRST_PATH_WORDS_MAX} words, with the README`, () => {
  const pages = ["../README.md", ...pagesUnder(FIRST_PATH)];
  expect(wordsIn(pages.map(readPage).join("\n"))).toBeLessThanOrEqual(FIRST_PATH_WORDS_MAX);
});

test("the first path ends with a link into the second", () => {
  const page = pagesUnder(FIRST_PATH).at(-1) ?? "";
  const [, link = ""] = /\]\((\S+)\)\.\n$/.exec(readPage(page)) ?? [];
  expect(posix.join(posix.dirname(page), link)).toBe(MEETING_PAGE);
});
