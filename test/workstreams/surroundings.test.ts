/** Workspaces among Git, symbolic links, and other programs that write. */
import { execFileSync } from "node:child_process";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { providedProgram } from "../support/required-programs.js";
import { failureOf, filesIn, folderWith, pair, runInMemory as run } from "./kit.js";
import { needsPosix } from "../support/needs-posix.js";

const git = (cwd: string, ...args: string[]) =>
  execFileSync(providedProgram("git"), args, { cwd, env: {}, stdio: "pipe", encoding: "utf8" });

it("`git reset --hard` in a workspace destroyed what was not committed in the target", async () => {
  const target = await folderWith({ mine: "precious" });
  git(target, "init");
  git(target, "add", "mine");
  const { a } = await pair(run, { target });
  expect(() => git(a.workspace, "reset", "--hard")).toThrow("a workspace has no repository");
  expect(git(target, "status", "--porcelain")).toBe("A  mine\n");
});

it("a file that changed in the target while it was copied was taken for the stream's change", async () => {
  needsPosix("FIFOs");
  const [target, { copyFile }] = [await folderWith({ log: "1", temporary: "" }), fs];
  execFileSync("mkfifo", [join(target, "pipe")]);
  const replace = (by: typeof copyFile): void => {
    fs.copyFile = by;
    syncBuiltinESMExports();
  };
  onTestFinished(() => replace(copyFile));
  replace(async (from, to) => {
    await (String(from).endsWith("log") ? fs.appendFile(from, "2") : fs.rm(from));
    return copyFile(from, to);
  });
  const group = await run({ a: ({ readFile }) => readFile("log") }, { target, fileAccess: "read_only" });
  expect([await group.converge(), await filesIn(target)]).toEqual([{ a: "12" }, { log: "12" }]);
});

it("readFile read any file of the machine", async () => {
  needsPosix("symbolic links");
  const [target, elsewhere] = [await folderWith({ x: "" }), await folderWith({ secret: "" })];
  await fs.symlink(elsewhere, join(target, "out"));
  const { a } = await pair(run, { target });
  for (const path of ["../../../x", join(elsewhere, "secret"), "out/secret"]) {
    await expect(a.readFile(path), path).rejects.toMatchObject({ code: "INVALID_OPTION", option: "path" });
  }
});

it("two streams had the write lock of one file under two names", async () => {
  needsPosix("symbolic links");
  const target = await folderWith({ "v1/x": "" });
  await fs.symlink("v1", join(target, "latest"));
  const { a, b } = await pair(run, { target, workspace: "shared" });
  await a.lockFile("v1/x");
  await expect(b.lockFile("latest/x", { timeoutMs: 200 })).rejects.toMatchObject({ name: "WaitTimeoutError" });
});

it.each(["isolated", "shared"] as const)(
  "%s: a missing target fails at once, and says what to do",
  async (workspace) => {
    const target = join(await folderWith(), "missing");
    const group = await run({ a: ({ writeFile }) => writeFile("x", "") }, { target, workspace, retriesMax: 2 });
    const { message, status } = await failureOf(group);
    expect([message, status.streams[0]?.failures]).toEqual([expect.stringContaining("exists at the worker shop"), 1]);
  },
);
