import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join, normalize } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { ROOT } from "./user-shell.js";

/** For each mode of vitest, the files that lead from the workflow to it, each with the command that it must contain. */
const SUITES = {
  main: { ".github/workflows/ci.yml": "run: .ci/run", ".ci/run": "npm test", "package.json": "--mode main" },
  slow: { ".github/workflows/ci.yml": "run: .ci/run", ".ci/run": "npm run test:slow", "package.json": "--mode slow" },
  fast: { ".github/workflows/ci.yml": "run: npm run test:release", "test/support/release-tests.sh": "--mode fast" },
  release: {
    ".github/workflows/ci.yml": "run: npm run test:release",
    "package.json": "test/support/release-tests.sh",
    "test/support/release-tests.sh": "--mode release",
  },
};

async function filesOf(mode: string): Promise<readonly string[]> {
  const args = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--json", "--mode", mode];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT });
  return (JSON.parse(stdout) as { file: string }[]).map(({ file }) => normalize(file));
}

it.for(Object.entries(SUITES))("the workflow runs the suite %s", ([, commands]) => {
  for (const [file, command] of Object.entries(commands))
    expect(readFileSync(join(ROOT, file), "utf8")).toContain(command);
});

it("every test file belongs to a suite, and none of an installed package does", async () => {
  const inSuites = new Set((await Promise.all(Object.keys(SUITES).map(filesOf))).flat());
  const all = readdirSync(join(ROOT, "test"), { recursive: true, encoding: "utf8" })
    .filter((file) => /\.test\.\w+$/.test(file) && !file.includes("node_modules"))
    .map((file) => join(ROOT, "test", file));
  expect(all).toContain(join(ROOT, "test/package/suites.test.ts"));
  expect(all.filter((file) => !inSuites.has(file))).toEqual([]);
  expect([...inSuites].filter((file) => !all.includes(file))).toEqual([]);
});
