/** The tests find the programs on the PATH, and skip and name what needs a missing one. */
import { execFile } from "node:child_process";
import { mkdir, realpath, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { findProgram, installAdvice } from "../support/required-programs.js";
import { ROOT, temporaryFolder } from "./user-shell.js";

afterEach(() => void vi.unstubAllEnvs());

test("PostgreSQL is found through a link to initdb on the PATH", async () => {
  await using prefix = await temporaryFolder();
  const programs = join(await realpath(prefix.folder), "postgresql/bin");
  await mkdir(programs, { recursive: true });
  for (const name of ["initdb", "postgres"]) await writeFile(join(programs, name), "", { mode: 0o755 });
  await symlink(join(programs, "initdb"), join(prefix.folder, "initdb"));
  vi.stubEnv("POSTGRES_BIN", "").stubEnv("PATH", prefix.folder);
  expect(findProgram("PostgreSQL")).toBe(programs);
});

test("the advice has one command for Debian and one for macOS", () => {
  const advice = installAdvice(["PostgreSQL", "tmux"]);
  expect(advice).toContain("sudo apt-get install postgresql tmux");
  expect(advice).toContain("brew install postgresql@17 && brew install tmux");
  expect(advice).toContain("POSTGRES_BIN");
});

const IMPORT = `import { requiredProgram } from ${JSON.stringify(join(ROOT, "test/support/required-programs.ts"))};`;

/** The last test must still fail. */
const NEEDS_TMUX = `${IMPORT}
test("asks itself", () => requiredProgram("tmux"));
describe("asks in a hook", () => {
  let server;
  beforeAll(async () => void (server = await requiredProgram("tmux")));
  afterAll(() => server.stop());
  test("first", () => {});
  test("second", () => {});
});
test("needs nothing", () => {});
test("is broken", () => expect(1).toBe(2));
`;

/** Stands in for a system without tmux, from which nothing can be downloaded. */
const CONFIG = `export default {
  plugins: [{ name: "hide", load: (id) => id.endsWith("/executables.ts") ? "export const onPath = () => undefined, allOnPath = () => [], isExecutable = () => false;" : undefined }],
  test: {
    globals: true,
    globalSetup: ${JSON.stringify(join(ROOT, "test/support/provide-programs.ts"))},
    runner: ${JSON.stringify(join(ROOT, "test/support/skipping-runner.ts"))},
  },
};`;

async function outputWithoutTmux(CI: string): Promise<string> {
  await using project = await temporaryFolder();
  await writeFile(join(project.folder, "vitest.config.mjs"), CONFIG);
  await writeFile(join(project.folder, "tmux.test.js"), NEEDS_TMUX);
  await writeFile(join(project.folder, "loading.test.js"), `${IMPORT} await requiredProgram("tmux");`);
  const args = [join(ROOT, "node_modules/vitest/vitest.mjs"), "run"];
  const options = { cwd: project.folder, env: { CI, NO_COLOR: "1" } };
  return await new Promise((resolve) => execFile(process.execPath, args, options, (_, out, err) => resolve(out + err)));
}

test("tests that need a missing program are skipped, and the run says how many, why and what to install", async () => {
  const output = await outputWithoutTmux("");
  expect(output).toContain("1 failed | 1 passed | 3 skipped");
  expect(output).not.toContain("Failed Suites");
  expect(output).toContain("4 for tmux (this system has no apt-get)");
  expect(output).toContain("sudo apt-get install tmux");
});

test("with CI=true, a missing program is a failure", async () => {
  const output = await outputWithoutTmux("true");
  expect(output).toContain("2 failed | 1 passed");
  expect(output).toContain("Failed Suites 2");
  expect(output).toContain("The required program tmux is missing");
});
