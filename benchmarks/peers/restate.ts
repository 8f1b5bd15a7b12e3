/**
 * Restate as a peer. Its packages report their installation, so they are installed without scripts. Its server looks for
 * new releases when it starts, so it runs only in a network namespace that has nothing but loopback.
 */
import { execFile, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

/** A compiled program is told where the sources are. */
const ROOT = process.env["BENCH_ROOT"] ?? fileURLToPath(new URL("../..", import.meta.url));
const FOLDER = join(ROOT, "benchmarks/peers/restate/");
const NODE_22 = join(FOLDER, `node_modules/node-linux-${process.arch}/bin/node`);

export const RESTATE_SERVER = join(
  FOLDER,
  `node_modules/@restatedev/restate-server-linux-${process.arch}/bin/restate-server`,
);

/** The arguments of `unshare`. With the PID namespace, the server ends when the program that started it does. */
const ISOLATION = ["--map-root-user", "--net", "--pid", "--fork", "--kill-child"];

export function requireRestate(name: string): unknown {
  return createRequire(FOLDER)(name);
}

/** Installs Restate, and returns the arguments of `unshare` that run Node 22 in isolation, or why that is not possible. */
export async function prepareRestate(): Promise<{ readonly args: readonly string[] } | { readonly skipped: string }> {
  const probe = spawnSync("unshare", [...ISOLATION, "ip", "link", "set", "lo", "up"], { encoding: "utf8" });
  if (probe.status !== 0)
    return { skipped: `a network namespace cannot be made here: ${probe.error?.message ?? probe.stderr.trim()}` };
  if (!isInstalled()) {
    console.error(`installing what is compared with: npm ci --ignore-scripts --prefix ${FOLDER}`);
    await promisify(execFile)("npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund"], { cwd: FOLDER });
  }
  return isInstalled() ? { args: [...ISOLATION, NODE_22] } : { skipped: `it has no build for ${process.arch}` };
}

function isInstalled(): boolean {
  return existsSync(RESTATE_SERVER) && existsSync(NODE_22);
}
