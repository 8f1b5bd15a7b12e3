/** `npm run example:swarm`: its story, the branch that it makes, and its cleanup. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, inject, it, onTestFinished } from "vitest";
import { needsPosix } from "../support/needs-posix.js";
import { requiredProgram } from "../support/required-programs.js";

const PATIENT = { timeout: 180_000 };

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "swarm-test-"));
  return () => rmSync(folder, { recursive: true });
});

async function start(...args: string[]) {
  needsPosix("process groups");
  const [git, ps] = [await requiredProgram("git"), await requiredProgram("ps")];
  const program = join(inject("programs"), "examples/swarm/main.js");
  const child = spawn(process.execPath, [program, ...args], { env: { ...process.env, TMPDIR: folder } });
  onTestFinished(() => void child.kill());
  const printed = { stdout: "", stderr: "" };
  child.stdout.on("data", (text: Buffer) => (printed.stdout += String(text)));
  child.stderr.on("data", (text: Buffer) => (printed.stderr += String(text)));
  const processes = (): string => execFileSync(ps, ["-A", "-ww", "-o", "args="], { encoding: "utf8" });
  return { git, child, printed, processes, closed: once(child, "close") };
}

it("lands the work of every agent on the branch, and leaves no process or worktree", PATIENT, async () => {
  const { git, printed, processes, closed } = await start("--keep");
  expect(await closed, printed.stdout + printed.stderr).toEqual([0, null]);
  expect(printed.stdout).toMatch(/guardian api: no progress[^]*the guardian ended it[^]*api +has landed/);
  expect(printed.stdout).toMatch(/and crashes[^]*finds its half/);
  expect(printed.stdout).toMatch(/BLOCKED[^]*helper +answers/);
  expect(printed.stdout).toMatch(/does not merge[^]*resolves the conflict/);
  const [, afterKill] = printed.stdout.split("kill -9");
  expect(afterKill).toContain("outlived the coordinator: 0.");
  expect(afterKill).toContain("writes page 3");
  expect(afterKill).not.toMatch(/writes (?:page [12]|api|deploy)/);

  const cwd = /The repository is in (.+)/.exec(printed.stdout)?.[1];
  const linesOf = (...args: string[]) => execFileSync(git, args, { cwd, encoding: "utf8" }).trim().split("\n");
  expect(linesOf("grep", "", "swarm")).toEqual([
    "swarm:api.txt:GET /orders",
    "swarm:deploy.txt:port 8080",
    expect.stringMatching(/^swarm:features.txt:orders (?:search export|export search)$/),
    ...[1, 2, 3, 4].map((page) => `swarm:manual/${page}.txt:page ${page}`),
    expect.stringMatching(/^swarm:release.txt:New release: orders (?:search export|export search)$/),
    "swarm:tests.txt:lists orders",
    "swarm:tests.txt:rejects an empty order",
  ]);
  expect(linesOf("branch", "--format=%(refname:short)")).toEqual(["main", "swarm"]);
  expect(linesOf("worktree", "list")).toHaveLength(1);
  expect(processes()).not.toContain(folder);
});

it("cleans up after Ctrl-C", PATIENT, async () => {
  const { child, printed, processes, closed } = await start();
  await expect.poll(() => printed.stdout, PATIENT).toContain("starts a build that hangs");
  child.kill("SIGINT");
  expect(await closed).toEqual([130, null]);
  await expect.poll(processes, PATIENT).not.toContain(folder);
  expect(readdirSync(folder)).toEqual([]);
});
