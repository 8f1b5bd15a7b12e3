/**
 * Proves that another process on this machine has exited, and that the watchdogs of it and of its descendants have ended
 * their programs. It needs Linux's /proc. Whatever is hidden, unreadable or different gives no proof.
 *
 * A process publishes its `processFingerprint`, and each watchdog has a `watchdogLabel` among its arguments.
 */
import { readFileSync, readlinkSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { hostname, uptime } from "node:os";
import { codeOf } from "../base/mishaps.js";

/** `exiting` while a thread or a watchdog is left. A process that runs is `unknown`. */
export type ExitState = "exited" | "exiting" | "unknown";

interface Fingerprint {
  /** Equal for processes that see the same processes under the same ids. */
  readonly scope: string;
  /** By the wall clock. Machines that were restored from one memory snapshot share their scope, but rarely this. */
  readonly bootedAtMs: number;
  readonly pid: number;
  /** Distinguishes the process from a later one with the same id. */
  readonly started: string;
}

interface Status {
  readonly isZombie: boolean;
  readonly parent: number;
  readonly threads: number;
  readonly started: string;
}

const LABEL = "fractal-tree-watchdog-below";
const BOOT_TOLERANCE_MS = 100;
const PARALLEL_READS = 32;

let label: string | undefined;

/** Returns null where no other process could prove this one's exit. */
export function processFingerprint(): string | null {
  try {
    const own = ownFingerprint();
    return own === null ? null : JSON.stringify(own);
  } catch {
    return null;
  }
}

/** Names this process and its ancestors, because the programs of a child process must be gone too. */
export function watchdogLabel(): string {
  if (label !== undefined) return label;
  label = LABEL;
  try {
    for (let pid = process.pid; pid > 0;) {
      const status = statusOf(pid);
      if (status === null) break;
      label += nameOf(pid, status.started);
      pid = status.parent;
    }
  } catch {
    // A label without names stands for any process.
    label = LABEL;
  }
  return label;
}

/** Returns the state of the process with this fingerprint. Never rejects. */
export async function exitStateOf(fingerprint: string): Promise<ExitState> {
  try {
    const other = JSON.parse(fingerprint) as Fingerprint;
    const status = Number.isInteger(other.pid) ? statusOf(other.pid) : undefined;
    const isListed = status?.started === other.started;
    if (status === undefined || (isListed && !status.isZombie) || !isInScope(other)) return "unknown";
    if (isListed && status.threads > 1) return "exiting";
    return (await hasWatchdog(nameOf(other.pid, other.started))) ? "exiting" : "exited";
  } catch {
    return "unknown";
  }
}

function isInScope({ scope, bootedAtMs }: Fingerprint): boolean {
  const own = ownFingerprint();
  return own !== null && own.scope === scope && Math.abs(own.bootedAtMs - bootedAtMs) <= BOOT_TOLERANCE_MS;
}

function ownFingerprint(): Fingerprint | null {
  const { pid, platform } = process;
  // A /proc that was mounted in another namespace has other ids.
  if (platform !== "linux" || readlinkSync("/proc/self") !== String(pid)) return null;
  if (/ \/proc .*hidepid=/.test(readFileSync("/proc/self/mounts", "utf8"))) return null;
  const status = statusOf(pid);
  const boot = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  if (status === null || boot === "") return null;
  const scope = [hostname(), boot, readlinkSync("/proc/self/ns/pid"), timeNamespace(), process.geteuid?.()].join(" ");
  return { scope, bootedAtMs: Math.round(Date.now() - 1_000 * uptime()), pid, started: status.started };
}

/** It shifts the start times of processes. Kernels before 5.6 have none. */
function timeNamespace(): string | null {
  try {
    return readlinkSync("/proc/self/ns/time");
  } catch (error) {
    return nullIfGone(error);
  }
}

async function hasWatchdog(name: string): Promise<boolean> {
  const pids = (await readdir("/proc")).filter((entry) => /^\d+$/.test(entry));
  const isWatchdog = async (pid: string): Promise<boolean> => {
    const command = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(nullIfGone);
    const last = command?.split("\0").at(-2) ?? "";
    return last === LABEL || (last.startsWith(LABEL) && last.includes(name));
  };
  while (pids.length > 0) {
    const answers = await Promise.all(pids.splice(-PARALLEL_READS).map(isWatchdog));
    if (answers.includes(true)) return true;
  }
  return false;
}

function nameOf(pid: number, started: string): string {
  return `(${pid}@${started})`;
}

/** Fields 3, 4, 20 and 22 of proc_pid_stat(5), or null if no process has the id. The name in field 2 may have spaces. */
function statusOf(pid: number): Status | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    const started = fields[19];
    if (started === undefined) throw new TypeError(`/proc/${pid}/stat has no start time`);
    return { isZombie: fields[0] === "Z", parent: Number(fields[1]), threads: Number(fields[17]), started };
  } catch (error) {
    return nullIfGone(error);
  }
}

function nullIfGone(error: unknown): null {
  if (codeOf(error) === "ENOENT" || codeOf(error) === "ESRCH") return null;
  throw error;
}
