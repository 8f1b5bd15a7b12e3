/** Runs the built `fractal-tree` command as users do. */
import { type ChildProcess, fork, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { afterAll, inject } from "vitest";
import { PATIENCE_MS } from "../support/patience.js";
import { IS_WHOLE } from "../support/sample.js";

export const MAIN = join(inject("programs"), "dist/src/cli/main.js");
const REPEATING_CLI = join(inject("programs"), "test/cli/repeating-cli.mjs");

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

interface RunOptions {
  /** The exit code that the command must end with. @default 0 */
  readonly code?: number | "any";
  readonly env?: NodeJS.ProcessEnv;
}

/** Runs the command to its end, in a process of its own. */
export async function runCli(args: readonly string[], { code = 0, env = {} }: RunOptions = {}): Promise<CliRun> {
  return withCode(await startCli(args, { env }).ended, code);
}

function withCode(run: CliRun, code: number | "any"): CliRun {
  if (code === "any" || run.code === code) return run;
  throw new Error(`exit code ${run.code} instead of ${code}:\n${run.stdout}\n${run.stderr}`);
}

/**
 * Returns a `runCli` that reuses its processes until the end of the file, because loading the command takes most of a
 * run's CPU time. With `TEST_WHOLE=1`, each run has a process of its own. Call it at the top of a test file.
 */
export function reusingCli(): typeof runCli {
  if (IS_WHOLE) return runCli;
  const started: ChildProcess[] = [];
  const idle: ChildProcess[] = [];
  afterAll(() => started.forEach((child) => child.kill("SIGKILL")));
  const start = (): ChildProcess => {
    const child = fork(REPEATING_CLI, { execArgv: [], stdio: ["ignore", "ignore", "inherit", "ipc"] });
    started.push(child);
    return child;
  };
  return async (args, options) => {
    const child = idle.pop() ?? start();
    const run = await runIn(child, args, { ...process.env, ...options?.env });
    idle.push(child);
    return withCode(run, options?.code ?? 0);
  };
}

function runIn(child: ChildProcess, args: readonly string[], env: NodeJS.ProcessEnv): Promise<CliRun> {
  return new Promise((resolve, reject) => {
    const fail = (): void => reject(new Error(`the process has ended during: fractal-tree ${args.join(" ")}`));
    child.once("disconnect", fail).once("message", (run) => {
      child.off("disconnect", fail);
      resolve(run as CliRun);
    });
    child.send({ args, env }, (error) => error && reject(error));
  });
}

/** Returns a function that runs one command line against the tree `shop`. It resolves with stdout, or stderr for a failure. */
export function shopCli(serverUrl: () => string, run = reusingCli()): (line: string, code?: number) => Promise<string> {
  return async (line, code = 0) => {
    const env = { NATS_URL: serverUrl(), FRACTAL_TREE_NAME: "shop" };
    const { stdout, stderr } = await run([...line.split(" "), "--timeout-ms", String(PATIENCE_MS)], { env, code });
    return code === 0 ? stdout : stderr;
  };
}
