/** Runs the built `fractal-tree` command as users do. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { inject } from "vitest";
import { PATIENCE_MS } from "../support/patience.js";
import { providedProgram } from "../support/required-programs.js";

export const MAIN = join(inject("programs"), "dist/src/cli/main.js");

export interface CliRun {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly pid: number;
}

export interface RunningCli {
  readonly child: ChildProcess;
  readonly pid: number;
  readonly ended: Promise<CliRun>;
  /** Resolves once stderr contains the text. */
  readonly seen: (text: string) => Promise<void>;
}

export function startCli(args: readonly string[], options: { readonly env?: NodeJS.ProcessEnv } = {}): RunningCli {
  if (args.includes("--processes")) providedProgram("nats-server");
  const child = spawn(process.execPath, [MAIN, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...options.env },
  });
  const pid = child.pid ?? 0;
  let stdout = "";
  let stderr = "";
  child.stdout.on("data", (text: Buffer) => (stdout += text.toString()));
  child.stderr.on("data", (text: Buffer) => (stderr += text.toString()));
  const ended = once(child, "close").then(([code]) => ({ code: code as number | null, stdout, stderr, pid }));
  const seen = async (text: string): Promise<void> => {
    const isOver = ended.then(() => true);
    while (!stderr.includes(text)) {
      const said = once(child.stderr, "data").then(() => false);
      if (await Promise.race([isOver, said])) throw new Error(`it ended without saying "${text}":\n${stderr}`);
    }
  };
  return { child, pid, ended, seen };
}

/** Runs it to its end, which must be with this exit code. */
export async function runCli(
  args: readonly string[],
  { code = 0, env = {} }: { readonly code?: number; readonly env?: NodeJS.ProcessEnv } = {},
): Promise<CliRun> {
  const run = await startCli(args, { env }).ended;
  if (run.code === code) return run;
  throw new Error(`exit code ${run.code} instead of ${code}:\n${run.stdout}\n${run.stderr}`);
}

/** Returns a function that runs one command line against the tree `shop`. It resolves with stdout, or stderr for a failure. */
export function shopCli(serverUrl: () => string): (line: string, code?: number) => Promise<string> {
  return async (line, code = 0) => {
    const env = { NATS_URL: serverUrl(), FRACTAL_TREE_NAME: "shop" };
    const { stdout, stderr } = await runCli([...line.split(" "), "--timeout-ms", String(PATIENCE_MS)], { env, code });
    return code === 0 ? stdout : stderr;
  };
}

/** Command lines of the processes that a demo started: each carries the demo's name. */
export async function processesOf(pid: number): Promise<readonly string[]> {
  const { stdout } = await promisify(execFile)(providedProgram("ps"), ["-axo", "args="]);
  return stdout.split("\n").filter((line) => new RegExp(`fractal-tree-demo-${pid}\\b`).test(line));
}
