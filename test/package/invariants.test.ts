/** A reader who meets an invariant's id in a comment finds exactly one definition of it, in a module's header. */
import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";

const DEFINITION = /^ \* ([A-Z]+\d+)\. /gm;
/** An id in a comment: `// K2`, `// K2, X1`, `(K2)`. Node's codes, such as `DEP0137`, have a leading zero. */
const CITATION = /(?:\/\/ |, |\()([A-Z]+[1-9]\d*)(?=[,)]|$)/gm;

const SOURCES = ["machines", "src"].flatMap((folder) => {
  const url = new URL(`../../${folder}/`, import.meta.url);
  const files = readdirSync(url, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".ts"));
  return files.map((file) => readFileSync(new URL(file, url), "utf8"));
});

function named(pattern: RegExp): readonly string[] {
  return SOURCES.flatMap((text) => Array.from(text.matchAll(pattern), ([, name = ""]) => name));
}

const defined = named(DEFINITION);
const cited = new Set(named(CITATION));

it("no two modules name an invariant alike", () => {
  expect(defined.length).toBeGreaterThan(50);
  expect(defined.filter((name, place) => defined.indexOf(name) !== place)).toEqual([]);
});

it("each id that the code cites is defined", () => {
  expect(cited.size).toBeGreaterThan(50);
  expect([...cited].filter((name) => !defined.includes(name))).toEqual([]);
});
