/** Identifies an operating system process, so that another process can later prove that it has exited. */
import { readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import { codeOf } from "../base/mishaps.js";

/** A field that the platform does not offer is empty. */
interface Identity {
  readonly host: string;
  readonly machine: string;
  readonly boot: string;
  /** A process id means something only within its namespace, and each container has its own. */
  readonly pidNamespace: string;
  readonly pid: number;
  /** Distinguishes it from a later process with the same id. */
  readonly started: string;
}

let own: Identity | undefined;

/** Returns the identity of this process as an opaque string. */
export function processIdentity(): string {
  return JSON.stringify(ownIdentity());
}

/** True only with proof. A process on another machine or in another container never counts as exited. */
export function hasExited(identity: string): boolean {
  const here = ownIdentity();
  const other = parse(identity);
  if (other?.host !== here.host || other.machine !== here.machine) return false;
  if (other.boot !== here.boot) return here.machine !== "" && here.boot !== "" && other.boot !== "";
  if (other.pidNamespace !== here.pidNamespace || (process.platform === "linux" && here.pidNamespace === ""))
    return false;
  return isGone(other);
}

/** True if the process runs on this machine and in this container. Outside Linux, a later process with its id counts too. */
export function isRunningHere(identity: string): boolean {
  const here = ownIdentity();
  const other = parse(identity);
  if (other?.boot !== here.boot || other.pidNamespace !== here.pidNamespace) return false;
  // A laptop's host name can change with its network, so it decides only where there is no boot id.
  return (here.boot !== "" || other.host === here.host) && !isGone(other);
}

function parse(identity: string): Identity | null {
  return orEmpty(() => JSON.parse(identity) as Identity | null) || null;
}

function isGone(other: Identity): boolean {
  if (!exists(other.pid)) return true;
  const { state, started } = statusOf(other.pid);
  return state === "Z" || (started !== "" && other.started !== "" && started !== other.started);
}

function ownIdentity(): Identity {
  return (own ??= {
    host: hostname(),
    machine: read("/etc/machine-id"),
    boot: read("/proc/sys/kernel/random/boot_id"),
    pidNamespace: orEmpty(() => readlinkSync("/proc/self/ns/pid")),
    pid: process.pid,
    started: statusOf(process.pid).started,
  });
}

function exists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) !== "ESRCH";
  }
}

/** Fields 3 and 22 of proc_pid_stat(5). Field 2, the command in parentheses, may contain spaces. */
function statusOf(pid: number): { readonly state: string; readonly started: string } {
  const fields = read(`/proc/${pid}/stat`).split(") ").at(-1)?.split(" ") ?? [];
  return { state: fields[0] ?? "", started: fields[19] ?? "" };
}

function read(file: string): string {
  return orEmpty(() => readFileSync(file, "utf8").trim());
}

function orEmpty<Value>(get: () => Value): Value | "" {
  try {
    return get();
  } catch {
    return "";
  }
}
