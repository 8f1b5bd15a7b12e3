/** On a machine where the tests may not install programs, they find the ones on the PATH and name the missing ones. */
import { mkdir, realpath, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { findProgram, installAdvice } from "../support/required-programs.js";
import { temporaryFolder } from "./user-shell.js";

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
