/** Replicas in processes of their own, and waits for a condition. */
import { type ChildProcess, fork } from "node:child_process";
import { sleep, verdict } from "./kit.js";

export const logger = { debug() {}, info() {}, warn() {}, error() {} };

/** Ends the case as short unless the condition comes true. */
export async function until(what: string, isSo: () => unknown, ms = 30_000): Promise<void> {
  for (const end = Date.now() + ms; !(await isSo()); await sleep(50))
    if (Date.now() > end) verdict(false, `never: ${what}`);
}

/** Runs a program of this folder with its settings, and resolves at its first message. */
export function replicaProcess(file: string, settings: object): Promise<ChildProcess> {
  const child = fork(new URL(file, import.meta.url), [JSON.stringify(settings)], { execArgv: [] });
  process.on("exit", () => child.kill("SIGKILL"));
  return new Promise((resolve, reject) =>
    child.once("message", () => resolve(child)).once("exit", () => reject(new Error(`${file} did not start`))),
  );
}
