/** Erlang/OTP as a peer: compiles and runs `otp_tree.erl`. The Erlang node is not distributed, so it listens on no port. */
import { execFile, spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Reading } from "../harness/bench.js";

const run = promisify(execFile);
const SOURCE = fileURLToPath(new URL("otp_tree.erl", import.meta.url));
/** One scheduler that does not spin while it waits, because spinning would count as CPU time. */
const FLAGS = "-noshell +S 1 +P 2000000 +sbwt none +sbwtdcpu none +sbwtdio none".split(" ");

/** Whether the peer can run here. It reads its CPU time from Linux's `/proc`. */
export function hasErlang(): boolean {
  return process.platform === "linux" && spawnSync("erl", ["-version"]).status === 0;
}

export async function measureOtp(children: number): Promise<readonly Reading[]> {
  const cwd = await mkdtemp(join(tmpdir(), "fractal-tree-otp-"));
  try {
    await run("erlc", [SOURCE], { cwd });
    const { stdout } = await run("erl", [...FLAGS, "-run", "otp_tree", "main", String(children)], { cwd });
    return stdout.trim().split("\n").map(toReading);
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}

function toReading(line: string): Reading {
  const [name, value] = line.split("=");
  if (name === undefined || value === undefined) throw new Error(`otp_tree.erl printed no reading: ${line}`);
  return { case: name, unit: name === "heap" ? "kB" : "µs", value: Number(value) };
}
