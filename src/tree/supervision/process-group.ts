/**
 * A child process together with its descendants. The child is spawned as the leader of a process group, so one signal
 * reaches all of them, and the watchdog ends them if this process dies. Windows has no such groups.
 */
import { type ChildProcess, execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { type FirstStep, Watchdog } from "./watchdog.js";

/** The value for the option `detached`, which makes a child the leader of a new group. */
export const HAS_GROUPS = process.platform !== "win32";

const POLL_MS = 20;

/** How long killed processes may take to disappear, in milliseconds. One that is stuck in the kernel takes longer. */
const KILLED_MS = 500;

const watchdog = new Watchdog();

/** Makes this process's descendants end with it. For a group's leader whose supervisor may be gone by then. */
export function watchOwnGroup(): void {
  if (HAS_GROUPS) watchdog.watch(process.pid, "KILL");
}

export class ProcessGroup {
  /** Resolves when the leader has exited and its descendants are gone. */
  readonly gone: Promise<void>;
  readonly #leader: ChildProcess;
  #isTerminating = false;
  #killedAtMs = Infinity;
  /** The group's id may belong to another process by now. */
  #isGone = false;
  /** The member that was last seen running, which saves a search. */
  #member: string | undefined;

  /** `whenOrphaned` is null for a child that outlives this process. */
  constructor(leader: ChildProcess, whenOrphaned: FirstStep | null) {
    this.#leader = leader;
    const { pid } = leader;
    if (pid === undefined) {
      this.#isGone = true;
      this.gone = Promise.resolve();
      return;
    }
    const unwatch = HAS_GROUPS && whenOrphaned !== null ? watchdog.watch(pid, whenOrphaned) : undefined;
    this.gone = new Promise((resolve) => leader.once("exit", resolve)).then(() => this.#endRest(pid)).finally(unwatch);
  }

  /** Sends SIGTERM once. The descendants may then outlast the leader until `kill`, because it may be a mere wrapper. */
  terminate(): void {
    if (this.#isTerminating) return;
    this.#isTerminating = true;
    this.#signal("SIGTERM");
  }

  kill(): void {
    this.#killedAtMs = Math.min(this.#killedAtMs, performance.now());
    this.#signal("SIGKILL");
  }

  async #endRest(id: number): Promise<void> {
    if (HAS_GROUPS) {
      if (!this.#isTerminating) this.kill();
      while (this.#hasMembers(id) && performance.now() < this.#killedAtMs + KILLED_MS) await sleep(POLL_MS);
    }
    this.#isGone = true;
  }

  #signal(signal: NodeJS.Signals): void {
    const { pid } = this.#leader;
    if (this.#isGone || pid === undefined) return;
    if (HAS_GROUPS) signalGroup(pid, signal);
    else execFile("taskkill", ["/pid", String(pid), "/t", "/f"], { windowsHide: true }, () => this.#leader.kill());
  }

  /** Zombies do not count: a container without an init process never reaps them. */
  #hasMembers(id: number): boolean {
    if (!signalGroup(id, 0)) return false;
    if (this.#member !== undefined && runsInGroup(this.#member, id)) return true;
    const pids = listProcesses();
    if (pids === null) return true;
    this.#member = pids.find((pid) => runsInGroup(pid, id));
    return this.#member !== undefined;
  }
}

/** Returns false if the group has no process that this one may signal. */
function signalGroup(id: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-id, signal);
  } catch {
    return false;
  }
}

/** Returns null without Linux's /proc. */
function listProcesses(): string[] | null {
  try {
    return process.platform === "linux" ? readdirSync("/proc").filter((name) => /^\d+$/.test(name)) : null;
  } catch {
    return null;
  }
}

/** The position of the number of threads among the fields that follow the name in /proc/PID/stat. */
const THREADS_FIELD = 17;

function runsInGroup(pid: string, id: number): boolean {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    const [state, , group] = fields;
    // A process keeps its sockets until its last thread has exited.
    return Number(group) === id && (state !== "Z" || Number(fields[THREADS_FIELD]) > 1);
  } catch {
    return false;
  }
}
