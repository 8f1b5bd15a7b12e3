import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join, normalize } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { MAIN_TESTS } from "../support/main-tests.js";
import { files, IN_VIRTUAL_TIME, MAIN, SLOW } from "../support/suites.js";
import { ROOT } from "./user-shell.js";

/** For each first word of a project's name, the files that lead from the workflow to it, each with its command. */
const SUITES = {
  main: { ".github/workflows/ci.yml": "run: .ci/run", ".ci/run": "npm test", "package.json": '"main *\\"' },
  slow: { ".github/workflows/ci.yml": "run: .ci/run", ".ci/run": "npm run test:slow", "package.json": '"slow *\\"' },
  mutations: { ".github/workflows/publish.yml": "run: npm run test:mutations", "package.json": "--project mutations" },
  current: { "test/support/release-tests.sh": "test:nats-current", "package.json": "--mode built test/nats/" },
  release: {
    ".github/workflows/ci.yml": "run: npm run test:release",
    "package.json": "test/support/release-tests.sh",
    "test/support/release-tests.sh": '--project "release *"',
  },
};

it.for(Object.entries(SUITES))("the workflow runs the suite %s", ([, commands]) => {
  for (const [file, command] of Object.entries(commands))
    expect(readFileSync(join(ROOT, file), "utf8")).toContain(command);
});

it("every test file belongs to one of those suites, and none of an installed package does", async () => {
  const args = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--json"];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT });
  const listed = (JSON.parse(stdout) as { file: string; projectName: string }[]).filter(
    ({ projectName }) => !projectName.endsWith("oldest XState"),
  );
  const all = readdirSync(join(ROOT, "test"), { recursive: true, encoding: "utf8" })
    .filter((file) => /\.test\.\w+$/.test(file) && !file.includes("node_modules"))
    .map((file) => join(ROOT, "test", file));
  expect(listed.map(({ file }) => normalize(file)).toSorted()).toEqual(all.toSorted());
  expect(new Set(listed.map(({ projectName }) => projectName.split(" ")[0]))).toEqual(new Set(Object.keys(SUITES)));
});

/** Expands `a/{b,c}` to `a/b` and `a/c`. */
function alternativesOf(pattern: string): string[] {
  const [braces, list] = /\{([^{}]*)\}/.exec(pattern) ?? [];
  if (braces === undefined || list === undefined) return [pattern];
  return list.split(",").flatMap((each) => alternativesOf(pattern.replace(braces, each)));
}

it("no main test has left `npm test` by a move or a new name", () => {
  expect(MAIN_TESTS.flatMap(alternativesOf).filter((pattern) => files([pattern]).length === 0)).toEqual([]);
});

it("`npm test` has a test of each system", () => {
  const foldersOf = (tests: string[]) => new Set(tests.map((file) => file.split("/")[1]));
  const lacking = [...foldersOf(SLOW)].filter((folder) => !foldersOf(MAIN).has(folder));
  expect(lacking).toEqual(["benchmarks", "chaos", "private-names"]);
});

it("`npm run test:fast` leaves out the files that import a server", () => {
  const importsServer = (file: string) =>
    /servers\/(?:nats-server|postgres)\.js/.test(readFileSync(join(ROOT, file), "utf8"));
  expect(IN_VIRTUAL_TIME.filter(importsServer)).toEqual([]);
});
