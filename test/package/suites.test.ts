import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join, normalize } from "node:path";
import { promisify } from "node:util";
import { beforeAll, expect, it } from "vitest";
import { SAMPLED, selectQuick } from "../support/suites.js";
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

it("the quick suite has the quick files, the new ones, and the quickest of each group", () => {
  const durations = { quick: 0.5, slow: 20, slower: 30, slowest: 40 };
  const groups = [
    ["quick", "slow"],
    ["slowest", "slower", "of another suite"],
  ];
  expect(selectQuick([...Object.keys(durations), "new"], durations, groups)).toEqual(["quick", "slower", "new"]);
});

it("the quick suite has every test of users' machines, and less of the peripheral folders", () => {
  const durations = {
    "test/machine-nodes/slow.test.ts": 20,
    "test/tree/node/slow.test.ts": 20,
    "test/tree/node/medium.test.ts": 0.8,
    "test/cli/medium.test.ts": 0.8,
    "test/cli/quick.test.ts": 0.4,
  };
  expect(selectQuick(Object.keys(durations), durations, [])).toEqual([
    "test/machine-nodes/slow.test.ts",
    "test/tree/node/medium.test.ts",
    "test/cli/quick.test.ts",
  ]);
});
