/** Shared by the cases about programs: files that they write, and a supervisor in a process of its own. */
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { sleep } from "./kit.js";

export const read = (file: string): string => (existsSync(file) ? readFileSync(file, "utf8").trim() : "");

export async function eventually(holds: () => unknown, ms = 30_000): Promise<boolean> {
  for (const end = Date.now() + ms; !holds() && Date.now() < end;) await sleep(25);
  return Boolean(holds());
}

/** Runs `code` as a module. `redirection` is shell syntax that says where its output goes. */
export function supervisor(code: string, redirection: string): ChildProcess {
  const CODE = `import { createNode, executable, memoryTransport } from "fractal-tree";\n${code}`;
  const line = `exec "$NODE" --input-type=module -e "$CODE" ${redirection}`;
  const env = { ...process.env, CODE, NODE: process.execPath };
  const child = spawn("sh", ["-c", line], { env, stdio: "ignore", detached: true });
  process.on("exit", () => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, "SIGKILL");
  });
  return child;
}

export function isJson(line: string): boolean {
  try {
    return Boolean(JSON.parse(line));
  } catch {
    return false;
  }
}
