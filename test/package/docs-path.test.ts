/** The manual has one path, which has what a service needs. Each of its pages leads to the next. */
import { join, posix } from "node:path";
import { globSync } from "tinyglobby";
import { expect, test } from "vitest";
import { blocksOf, pagesUnder, readPage } from "../support/manual.js";

const PATH = pagesUnder("The path");
const LOOK_UP = globSync("{guides,concepts,operations}/**/*.md", { cwd: join(import.meta.dirname, "../../docs") });

test("the index has one path, from the tutorial to production", () => {
  expect(readPage("README.md").match(/^\d+\. /gm)).toHaveLength(PATH.length);
  expect([PATH[0], PATH.at(-1)]).toEqual(["getting-started.md", "operations/production.md"]);
  expect(readPage("../README.md")).toContain(`](docs/${PATH[0]})`);
});

test("each page of the path ends with a link to the next", () => {
  const nextPages = PATH.slice(0, -1).map((page) => {
    const [, link = ""] = /\nNext: \[.+\]\((.+)\)\.\n$/.exec(readPage(page)) ?? [];
    return posix.join(posix.dirname(page), link);
  });
  expect(nextPages).toEqual(PATH.slice(1));
});

test("no other page names a next one", () => {
  expect(LOOK_UP).toContain("guides/asks.md");
  expect(LOOK_UP.filter((page) => !PATH.includes(page) && /^Next: /m.test(readPage(page)))).toEqual([]);
});

test("the path's programs have what a service needs", () => {
  const code = PATH.flatMap(blocksOf)
    .map((block) => block.code)
    .join("\n");
  const needed = [
    "ask(",
    "childProcess(",
    "actorKind(",
    "task(",
    "testApp(",
    "healthHandler(",
    "stopOnSignals(",
    "fractal-tree backup",
  ];
  expect(needed.filter((text) => !code.includes(text))).toEqual([]);
});
