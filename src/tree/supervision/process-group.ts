/**
 * A child process together with its descendants. The child is spawned as the leader of a process group, so one signal
 * reaches all of them, and the watchdog ends them if this process dies. Windows has no such groups.
 */
import { type ChildProcess, execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { WARNING_NAME } from "../../base/mishaps.js";
import { type FirstStep, Watchdog } from "./watchdog.js";

/** The value for the option `detached`, which makes a child the leader of a new group. */
export const HAS_GROUPS = process.platform !== "win32";

const POLL_MS = 20;

/** How long killed processes may take to disappear, in milliseconds. One that is stuck in the kernel takes longer. */
const KILLED_MS = 500;

/** How a group is asked to stop. */
export interface StopMethod {
  readonly signal: NodeJS.Signals;
  /** If false, only the leader gets the signal, and the others get SIGTERM once the leader has exited. */
  readonly isForGroup: boolean;
}

const watchdog = new Watchdog();
let hasWarnedOfZombies = false;

/** The step with which the watchdog stops a group as `terminate` does. */
export function firstStepOf({ signal, isForGroup }: StopMethod): FirstStep {
  const name = signal.slice("SIG".length) as Uppercase<string>;
  return isForGroup ? name : `leader-${name}`;
}

/** Kills the group when this process or thread is gone, unless the returned function is called first. */
export function killGroupAtExit(id: number): () => void {
  return watchdog.watch(id, "KILL");
}

/** Makes this process's descendants end with it. For a group's leader whose supervisor may be gone by then. */
export function watchOwnGroup(): void {
  if (HAS_GROUPS) killGroupAtExit(process.pid);
}

export class ProcessGroup {
  /** Resolves when the leader has exited and its descendants are gone. */
  readonly gone: Promise<void>;
  readonly #leader: ChildProcess;
  #stoppedBy: StopMethod | null = null;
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
    warnOfZombies();
    const unwatch = HAS_GROUPS && whenOrphaned !== null ? watchdog.watch(pid, whenOrphaned) : undefined;
    this.gone = new Promise((resolve) => leader.once("exit", resolve)).then(() => this.#endRest(pid)).finally(unwatch);
  }

  /** Signals once. The descendants may then outlast the leader until `kill`, because it may be a mere wrapper. */
  terminate(method: StopMethod): void {
    if (this.#stoppedBy !== null) return;
    this.#stoppedBy = method;
    if (method.isForGroup || !HAS_GROUPS) this.#signal(method.signal);
    else this.#leader.kill(method.signal);
    // A suspended process handles no signal until it continues.
    if (HAS_GROUPS) this.#signal("SIGCONT");
  }

  kill(): void {
    this.#killedAtMs = Math.min(this.#killedAtMs, performance.now());
    this.#signal("SIGKILL");
  }

  async #endRest(id: number): Promise<void> {
    if (HAS_GROUPS) {
      if (this.#stoppedBy === null) this.kill();
      else if (!this.#stoppedBy.isForGroup) this.#signal("SIGTERM");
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

/** PID 1 inherits every orphan, and Node reaps only the processes that it has spawned. */
function warnOfZombies(): void {
  if (process.pid !== 1 || hasWarnedOfZombies) return;
  hasWarnedOfZombies = true;
  const problem = "this process is PID 1, so the descendants of its children stay as zombies when they end";
  process.emitWarning(`${problem}: start it with docker run --init, or under an init such as tini`, WARNING_NAME);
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
