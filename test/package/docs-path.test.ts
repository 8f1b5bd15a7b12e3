/** The two paths through the manual stay short and meet, and each of their pages leads to the next. */
import { posix } from "node:path";
import { describe, expect, test } from "vitest";
import { pagesUnder, readPage, sectionOf } from "../support/manual.js";

const README_WORDS_MAX = 1_100;
const PROTOCOL_WORDS_MAX = 999;
const MEETING_PAGE = "guides/choosing-a-tool.md";

const PATHS = [
  { heading: "Build a supervised service", wordsMax: 6_000, required: ["nodes-tutorial.md", "guides/supervision.md"] },
  {
    heading: "Build an application",
    wordsMax: 15_000,
    required: ["getting-started.md", "guides/live-actors.md", "operations/production.md"],
  },
];

/** Counts as `wc -w` does. */
const wordsIn = (text: string): number => text.match(/\S+/g)?.length ?? 0;

const index = readPage("README.md");

describe.each(PATHS)("the path $heading", ({ heading, wordsMax, required }) => {
  const pages = pagesUnder(heading);

  test("has its main pages, and the page where the paths meet", () => {
    expect(pages).toEqual(expect.arrayContaining([...required, MEETING_PAGE]));
  });

  test(`has at most ${wordsMax} words, with the README and the index`, () => {
    expect(README_WORDS_MAX + wordsIn([index, ...pages.map(readPage)].join("\n"))).toBeLessThanOrEqual(wordsMax);
  });

  test("ends each page with a link to the next", () => {
    const nextPages = pages.slice(0, -1).map((page) => {
      const [, link = ""] = /\nNext: \[.+\]\((.+)\)\.\n$/.exec(readPage(page)) ?? [];
      return posix.join(posix.dirname(page), link);
    });
    expect(nextPages).toEqual(pages.slice(1));
  });
});

test("the README and the account of the protocol stay short", () => {
  const protocol = ["Node states", "The ten messages"].map((heading) => sectionOf("concepts/overview.md", heading));
  expect(wordsIn(readPage("../README.md"))).toBeLessThanOrEqual(README_WORDS_MAX);
  expect(wordsIn(protocol.join("\n"))).toBeLessThanOrEqual(PROTOCOL_WORDS_MAX);
});
