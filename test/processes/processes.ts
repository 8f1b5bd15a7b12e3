/** For tests that run real programs. */
import { type ChildProcess, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { onTestFinished, type TestContext } from "vitest";
import { programUrl } from "./program-url.js";

/** A zombie does not run. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return process.platform !== "linux" || !readFileSync(`/proc/${pid}/stat`, "utf8").includes(") Z ");
  } catch {
    return false;
  }
}

export interface Run {
  readonly child: ChildProcess;
  readonly output: () => string;
}

/** Runs a file of `programs` in a process group of its own, as a terminal does. */
export function runProgram(name: string, ...args: readonly string[]): Run {
  return runProgramIn({ onTestFinished }, name, ...args);
}

/** The same for a concurrent test. */
export function runProgramIn(test: Pick<TestContext, "onTestFinished">, name: string, ...args: readonly string[]): Run {
  const file = fileURLToPath(programUrl(name));
  const child = spawn(process.execPath, [file, ...args], { detached: true, stdio: ["ignore", "pipe", "inherit"] });
  test.onTestFinished(() => void child.kill("SIGKILL"));
  let output = "";
  child.stdout.on("data", (chunk) => (output += String(chunk)));
  return { child, output: () => output };
}
