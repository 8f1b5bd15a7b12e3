/** The two paths through the manual meet, each of their pages leads to the next, and the README stays short. */
import { posix } from "node:path";
import { describe, expect, test } from "vitest";
import { pagesUnder, readPage } from "../support/manual.js";

const README_WORDS_MAX = 1_200;
const MEETING_PAGE = "guides/choosing-a-tool.md";

const PATHS = [
  { heading: "Build a supervised service", required: ["nodes-tutorial.md", "guides/supervision.md"] },
  {
    heading: "Build an application",
    required: ["getting-started.md", "guides/live-actors.md", "operations/production.md"],
  },
];

/** Counts as `wc -w` does. */
const wordsIn = (text: string): number => text.match(/\S+/g)?.length ?? 0;

describe.each(PATHS)("the path $heading", ({ heading, required }) => {
  const pages = pagesUnder(heading);

  test("has its main pages, and the page where the paths meet", () => {
    expect(pages).toEqual(expect.arrayContaining([...required, MEETING_PAGE]));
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
