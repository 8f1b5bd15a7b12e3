/** Runs the built `fractal-tree` command as users do. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { inject } from "vitest";
import { PATIENCE_MS } from "../support/patience.js";

export const MAIN = join(inject("programs"), "dist/src/cli/main.js");

export interface CliRun {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunningCli {
  readonly child: ChildProcess;
  readonly ended: Promise<CliRun>;
}

export function startCli(args: readonly string[], options: { readonly env?: NodeJS.ProcessEnv } = {}): RunningCli {
  const child = spawn(process.execPath, [MAIN, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...options.env },
  });
  let stdout = "";
  let stderr = "";
  child.stdout.on("data", (text: Buffer) => (stdout += text.toString()));
  child.stderr.on("data", (text: Buffer) => (stderr += text.toString()));
  const ended = once(child, "close").then(([code]) => ({ code: code as number | null, stdout, stderr }));
  return { child, ended };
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
