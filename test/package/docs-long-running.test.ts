/** Finds the long-running programs of the README, the manual's path and the main guides. `test:release` runs their scenarios. */
import { expect, test } from "vitest";
import { SCENARIOS } from "../examples/long-running/pages.js";
import { blocksOf, pagesUnder } from "../support/manual.js";

const GUIDES = [
  "embedding",
  "actors",
  "live-actors",
  "tasks",
  "workflows",
  "tasks-in-actors",
  "schedules",
  "transactions",
  "testing",
  "actor-hosts",
];
const PAGES = new Set([
  "../README.md",
  ...pagesUnder("The path"),
  "nodes-tutorial.md",
  ...GUIDES.map((name) => `guides/${name}.md`),
  "operations/backup.md",
]);

const SERVES = /\b(?:stopOnSignals|serveHealth|listen|setInterval|WebSocketServer)\(|await \w+\.ended/;
const OPENS = /\b(?:startApp|connectApp|createNode|createClient)[(<]/;
/** The program stops what it has opened, or its supervisor does. */
const CLOSES = /^await (?:using \w+ = (?:await \w+App|createNode|createClient)|\w+\.(?:stop|shutdownTree)|runChild)\(/m;
/** A generated test stops the nodes that its factory creates. */
const GENERATED = /\b(?:nodePaths|testNode(?:<typeof \w+>)?)\(\(\w+\) => createNode\(/g;

function keepsRunning(code: string): boolean {
  return SERVES.test(code) || (OPENS.test(code.replaceAll(GENERATED, "")) && !CLOSES.test(code));
}

test.for([
  ["nodePaths((here) => createNode(here));", false],
  ["nodePaths((here) => createNode(here)); createNode({});", true],
  ["testNode<typeof pump>((here) => createNode(here));", false],
  ["testNode((here) => createNode(here)); createNode({});", true],
] as const)("%s keeps running: %s", ([code, expected]) => {
  expect(keepsRunning(code)).toBe(expected);
});

test("each long-running program has a scenario, and each scenario has its programs", () => {
  const printed = [...PAGES].flatMap((page) =>
    blocksOf(page)
      .filter(({ language, code }) => /^[jt]s/.test(language) && keepsRunning(code))
      .map(({ file, line }) => `${page}: ${file ?? `line ${line}`}`),
  );
  const onPaths = SCENARIOS.filter(({ page }) => PAGES.has(page));
  const covered = new Set(onPaths.flatMap(({ page, files }) => files.map((file) => `${page}: ${file}`)));
  expect(printed.toSorted()).toEqual([...covered].toSorted());
});
