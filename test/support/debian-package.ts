/** Servers that tests need, installed where that is possible: on Debian, as root. */
import { execFile } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { open, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

const run = promisify(execFile);

/** One for all packages: apt installs one at a time. */
const LOCK = join(tmpdir(), "fractal-tree-install.lock");
const INSTALL_LIMIT_MS = 180_000;

/** The program's full path, or undefined. */
export function onPath(program: string): string | undefined {
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/local/bin", "/usr/sbin", "/usr/local/sbin"];
  return folders.map((folder) => join(folder, program)).find(isExecutable);
}

export function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Whether this process may install packages. */
export function canInstall(): boolean {
  return process.getuid?.() === 0 && onPath("apt-get") !== undefined;
}

/** What `find` finds after the package was installed. Otherwise it fails, and `howTo` says what to do. */
export async function installed(name: string, find: () => string | undefined, howTo: string): Promise<string> {
  if (!canInstall()) throw new Error(howTo);
  // Test workers run in parallel: one installs, the others wait for it.
  for (const deadline = Date.now() + INSTALL_LIMIT_MS; Date.now() < deadline; await sleep(500)) {
    const found = find();
    if (found !== undefined && !(await isLocked())) return found;
    if (await takeLock()) await aptInstall(name, find, howTo).finally(() => rm(LOCK, { force: true }));
  }
  throw new Error(howTo);
}

async function takeLock(): Promise<boolean> {
  try {
    await (await open(LOCK, "wx")).close();
    return true;
  } catch {
    return false;
  }
}

async function isLocked(): Promise<boolean> {
  const age = await stat(LOCK).then(
    ({ mtimeMs }) => Date.now() - mtimeMs,
    () => Infinity,
  );
  // A run that was killed while it installed leaves its lock behind.
  if (age !== Infinity && age > INSTALL_LIMIT_MS) await rm(LOCK, { force: true });
  return age < INSTALL_LIMIT_MS;
}

async function aptInstall(name: string, find: () => string | undefined, howTo: string): Promise<void> {
  if (find() !== undefined) return;
  const options = { timeout: INSTALL_LIMIT_MS, env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" } };
  try {
    await run("apt-get", ["update"], options);
    await run("apt-get", ["install", "-y", "--no-install-recommends", name], options);
  } catch (cause) {
    throw new Error(howTo, { cause });
  }
}
