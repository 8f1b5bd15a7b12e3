import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join, normalize } from "node:path";
import { promisify } from "node:util";
import { beforeAll, expect, it } from "vitest";
import { readDurations } from "../support/durations.js";
import { BUDGET_SECONDS, GATE, QUICK, SAMPLED, selectQuick } from "../support/suites.js";
import { ROOT } from "./user-shell.js";

/** For each mode of vitest, the files that lead from the workflow to it, each with the command that it must contain. */
const SUITES = {
  main: { ".github/workflows/ci.yml": "run: .ci/run", ".ci/run": "npm test", "package.json": "--mode main" },
  slow: { ".github/workflows/ci.yml": "run: .ci/run", ".ci/run": "npm run test:slow", "package.json": "--mode slow" },
  mutations: { ".github/workflows/publish.yml": "run: npm run test:mutations", "package.json": "--mode mutations" },
  "nats-current": { "test/support/release-tests.sh": "test:nats-current", "package.json": "--mode nats-current" },
  release: {
    ".github/workflows/ci.yml": "run: npm run test:release",
    "package.json": "test/support/release-tests.sh",
    "test/support/release-tests.sh": "--mode release",
  },
};

async function filesOf(mode: string): Promise<readonly string[]> {
  const args = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--json", "--mode", mode];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT });
  const listed = JSON.parse(stdout) as { file: string; projectName: string }[];
  return listed
    .filter(({ projectName }) => !projectName.startsWith("oldest XState"))
    .map(({ file }) => normalize(file));
}

const suites = new Map<string, readonly string[]>();
beforeAll(async () => {
  for (const mode of Object.keys(SUITES)) suites.set(mode, await filesOf(mode));
});

it.for(Object.entries(SUITES))("the workflow runs the suite %s", ([, commands]) => {
  for (const [file, command] of Object.entries(commands))
    expect(readFileSync(join(ROOT, file), "utf8")).toContain(command);
});

it("every test file belongs to a suite, and none of an installed package does", async () => {
  const inSuites = new Set([...suites.values()].flat());
  const all = readdirSync(join(ROOT, "test"), { recursive: true, encoding: "utf8" })
    .filter((file) => /\.test\.\w+$/.test(file) && !file.includes("node_modules"))
    .map((file) => join(ROOT, "test", file));
  expect(all).toContain(join(ROOT, "test/package/suites.test.ts"));
  expect(all.filter((file) => !inSuites.has(file))).toEqual([]);
  expect([...inSuites].filter((file) => !all.includes(file))).toEqual([]);
});

it("no file runs twice on the same servers and libraries, unless the gate only samples it", () => {
  const runs = ["main", "slow", "release", "mutations"].flatMap((mode) => suites.get(mode) ?? []);
  const repeated = runs.filter((file, index) => runs.indexOf(file) !== index);
  expect(repeated.toSorted()).toEqual(SAMPLED.map((file) => join(ROOT, file)).toSorted());
});

it("the quick suite has the quickest file of each group, the new files, and what else fits its budget", () => {
  const durations = { quick: 0.5, medium: 5, slow: 20, slower: 30, slowest: 40 };
  const groups = [
    ["quick", "slow"],
    ["slowest", "slower", "of another suite"],
  ];
  const within = (seconds: number) => selectQuick([...Object.keys(durations), "new"], durations, groups, seconds);
  expect(within(0)).toEqual(["quick", "slower", "new"]);
  expect(within(55)).toEqual(["quick", "medium", "slower", "new"]);
  expect(within(56)).toEqual(["quick", "medium", "slow", "slower", "new"]);
});

it("the quick suite prefers the tree and users' machines to quicker files of other folders", () => {
  const durations = {
    "test/machine-nodes/medium.test.ts": 2,
    "test/tree/node/medium.test.ts": 2,
    "test/tree/node/slow.test.ts": 20,
    "test/cli/medium.test.ts": 1,
    "test/cli/quick.test.ts": 0.1,
  };
  expect(selectQuick(Object.keys(durations), durations, [], 5)).toEqual([
    "test/machine-nodes/medium.test.ts",
    "test/tree/node/medium.test.ts",
    "test/cli/quick.test.ts",
  ]);
});

it("`npm test` keeps its budget", () => {
  const durations = readDurations();
  expect(QUICK.reduce((sum, file) => sum + (durations[file] ?? 0), 0)).toBeLessThan(BUDGET_SECONDS + 0.01);
});

it.for(["test/tree/", "test/machine-nodes/"])("`npm test` runs most files of %s", (folder) => {
  const countIn = (files: string[]) => files.filter((file) => file.startsWith(folder)).length;
  expect(countIn(QUICK)).toBeGreaterThan(countIn(GATE) / 2);
});
