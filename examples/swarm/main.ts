// `npm run example:swarm`: seven coding agents work on one repository, each in a git worktree. One hangs, one crashes,
// one asks for help, and two edit the same line. Their coordinator is killed midway, and all work lands on one branch.
// It needs git and ps, but no server and no model: agent.mjs stands in for the agents. Read coordinator.ts first.
// The repository is in a temporary folder, which `npm run example:swarm -- --keep` does not delete.
import { execFileSync, fork } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { constants, devNull, tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { BRANCH, STREAMS } from "./plan.js";

const COORDINATOR_MAX_MS = 120_000;
const EXIT_MAX_MS = 10_000;

const { values } = parseArgs({ options: { keep: { type: "boolean" } } });
const folder = mkdtempSync(join(tmpdir(), "fractal-tree-swarm-"));
const repository = join(folder, "shop");
// Your own git settings, such as hooks and signing, do not apply to this repository.
const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("GIT_"));
const env = { ...Object.fromEntries(inherited), GIT_CONFIG_GLOBAL: devNull, GIT_CONFIG_NOSYSTEM: "1" };

const interrupted = new AbortController();
for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
  process.on(name, () => {
    process.exitCode = 128 + constants.signals[name];
    interrupted.abort();
  });

try {
  await show();
} catch (error) {
  if (!interrupted.signal.aborted) console.error(`The example failed: ${String(error)}`);
  process.exitCode ??= 1;
} finally {
  if (values.keep === true) console.log(`The repository is in ${repository}`);
  else rmSync(folder, { recursive: true, maxRetries: 5 });
}

async function show(): Promise<void> {
  createRepository();
  console.log(`${STREAMS.length} agents work on a new repository, each in a git worktree. The plan:\n`);
  for (const { id, dependencies } of STREAMS)
    console.log(`  ${id.padEnd(8)} ${dependencies === undefined ? "at once" : `after ${dependencies.join(", ")}`}`);
  console.log();

  await coordinate("writes page 2 of 4");
  say(`Processes that have outlived the coordinator: ${await countProcesses()}.`);
  await coordinate();

  console.log(`\nThe branch ${BRANCH}:\n\n${git("log", "--graph", "--format=%s", BRANCH)}\n`);
  const processes = await countProcesses();
  const worktrees = git("worktree", "list").split("\n").length - 1;
  console.log(`Processes left: ${processes}. Worktrees left: ${worktrees}. The code is in examples/swarm.`);
  if (processes + worktrees > 0) process.exitCode = 1;
}

function createRepository(): void {
  mkdirSync(repository);
  git("init", "--quiet", "--initial-branch=main");
  git("config", "user.name", "Swarm example");
  git("config", "user.email", "swarm@example.com");
  writeFileSync(join(repository, "features.txt"), "orders\n");
  git("add", "--all");
  git("commit", "--message", "start");
  git("branch", BRANCH);
}

/** Runs the coordinator to its end, or kills it when it prints a line that ends with `killAt`. */
async function coordinate(killAt?: string): Promise<void> {
  interrupted.signal.throwIfAborted();
  // Detached, so that Ctrl-C reaches only this process, which then cleans up.
  const child = fork(fileURLToPath(import.meta.resolve("./coordinator.js")), [folder], {
    // A killed process cannot remove its temporary files, so they go where this one cleans up.
    env: { ...env, TMPDIR: folder },
    detached: true,
    stdio: ["ignore", "pipe", "inherit", "ipc"],
  });
  const kill = (): void => void child.kill("SIGKILL");
  const overdue = setTimeout(kill, COORDINATOR_MAX_MS);
  interrupted.signal.addEventListener("abort", kill);
  const closed = once(child, "close");
  say(`The coordinator starts as process ${child.pid}.`);

  let isKilledOnPurpose = false;
  for await (const line of createInterface({ input: child.stdout as Readable })) {
    say(line);
    if (killAt === undefined || !line.endsWith(killAt)) continue;
    say(`kill -9 ${child.pid}`);
    isKilledOnPurpose = true;
    kill();
  }
  await closed;
  clearTimeout(overdue);
  if (!isKilledOnPurpose && child.exitCode !== 0)
    throw new Error(`the coordinator has ended with ${child.signalCode ?? `code ${child.exitCode}`}`);
}

/** Counts the processes that have the folder in their arguments, after giving killed ones time to exit. */
async function countProcesses(): Promise<number> {
  const deadline = performance.now() + EXIT_MAX_MS;
  for (;;) {
    const commands = execFileSync("ps", ["-A", "-ww", "-o", "args="], { encoding: "utf8" }).split("\n");
    const count = commands.filter((command) => command.includes(folder)).length;
    if (count === 0 || performance.now() > deadline) return count;
    await sleep(100);
  }
}

function git(...args: string[]): string {
  return execFileSync("git", args, { cwd: repository, env, encoding: "utf8" }).trim();
}

function say(text: string): void {
  console.log(`${process.uptime().toFixed(1).padStart(5)} s  ${text}`);
}
