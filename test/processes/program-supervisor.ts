/** Runs a supervisor of programs in a process of its own, which a test can stop or kill. */
import { type ChildProcess, fork } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import type { ExecutableOptions } from "../../src/index.js";
import { isRunning } from "./processes.js";
import { programUrl } from "./program-url.js";

export interface ProgramSpec extends ExecutableOptions {
  readonly command: string;
  readonly args: readonly string[];
  /** The source of `ready.output`. */
  readonly output?: string;
}

export interface Supervisor {
  readonly child: ChildProcess;
  /** One for each start that has become ready. */
  readonly pids: readonly number[];
  readonly output: () => string;
}

/** Resolves when all programs are ready. Both outputs go to `fd`, if it is given. */
export async function runSupervisor(
  programs: readonly (ProgramSpec | { readonly script: string })[],
  fd?: number,
): Promise<Supervisor> {
  const child = fork(programUrl("supervisor.mjs"), [JSON.stringify(programs)], {
    execArgv: [],
    stdio: ["ignore", fd ?? "pipe", fd ?? "pipe", "ipc"],
  });
  const pids: number[] = [];
  let output = "";
  child.on("message", (pid) => pids.push(Number(pid)));
  for (const stream of [child.stdout, child.stderr]) stream?.on("data", (chunk) => (output += String(chunk)));
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await expect.poll(() => pids.filter(isRunning)).toEqual([]);
  });
  await expect.poll(() => pids.length >= programs.length || child.exitCode !== null).toBe(true);
  if (child.exitCode !== null) throw new Error(`the supervisor has exited: ${output}`);
  return { child, pids, output: () => output };
}

/** Removes the folder after the test. */
export function scratchFolder(folder = mkdtempSync(join(tmpdir(), "fractal-tree-program-"))): string {
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Returns an empty string for a missing file. */
export function contentOf(file: string): string {
  return existsSync(file) ? readFileSync(file, "utf8") : "";
}
