/** Waits for conditions, and runs the command line. */
import { execFile } from "node:child_process";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { sleep, verdict } from "./kit.js";

const ignore = (): void => {};
export const quiet = { debug: ignore, info: ignore, warn: ignore, error: ignore };

/** Whether a condition comes about within the time. */
export async function comesAbout(holds: () => unknown, limitMs: number): Promise<boolean> {
  for (const endMs = Date.now() + limitMs; !(await holds()); await sleep(100)) if (Date.now() > endMs) return false;
  return true;
}

export async function until(what: string, holds: () => unknown): Promise<void> {
  if (!(await comesAbout(holds, 60_000))) verdict(false, `waited in vain until ${what}`);
}

const main = `${dirname(createRequire(import.meta.url).resolve("fractal-tree/package.json"))}/dist/src/cli/main.js`;

export function command(...args: string[]): Promise<void> {
  return new Promise((resolve) => {
    execFile(process.execPath, [main, ...args], (error, _out, text) =>
      error ? verdict(false, { args: args[0], text }) : resolve(),
    );
  });
}
