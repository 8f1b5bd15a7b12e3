/**
 * A child process together with its descendants. The child is spawned as the leader of a process group, so one signal
 * reaches all of them, and the watchdog ends them if this process dies. Windows has no such groups.
 */
import { type ChildProcess, execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { safeLine } from "../base/logging/safe-text.js";
import { WARNING_NAME } from "../base/mishaps.js";
import { LeaseDeadlines, type LeasedGroup } from "./lease-deadlines.js";
import { killTogether, leftoversOf } from "./leftovers.js";
import { groupsInSession, listProcesses, membersOfGroup, nameOf, placeOf } from "./process-table.js";
import { type FirstStep, Watchdog } from "./watchdog.js";

/** The value for the option `detached`, which makes a child the leader of a new group. */
export const HAS_GROUPS = process.platform !== "win32";

const POLL_MS = 20;

/** How long killed processes may take to disappear, in milliseconds. One that is stuck in the kernel takes longer. */
const KILLED_MS = 500;

/** How long the readers of a job's pipes may go on after it has exited, in milliseconds. */
const READERS_MS = 5_000;

/** A program that runs once. When it exits, the readers of its pipes may finish. When it is stopped, its session ends. */
export interface Job {
  /** The program's name, for a warning. */
  readonly name: string;
  /** The name of the pipe that feeds the program. */
  readonly inputPipe: string | null;
}

/** How a group is asked to stop. */
export interface StopMethod {
  readonly signal: NodeJS.Signals;
  /** If false, only the leader gets the signal, and the others get SIGTERM once the leader has exited. */
  readonly isForGroup: boolean;
}

const watchdog = new Watchdog();
const leaseDeadlines = new LeaseDeadlines((deadlines) => watchdog.setDeadlines(deadlines));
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

/** Kills a watched group when its lease runs out, unless the returned function is called first. */
export function killGroupWithLease(group: LeasedGroup): () => void {
  return leaseDeadlines.add(group);
}

/** Makes this process's descendants end with it. For a group's leader whose supervisor may be gone by then. */
export function watchOwnGroup(): void {
  if (HAS_GROUPS) killGroupAtExit(process.pid);
}

export class ProcessGroup {
  /** Resolves when the leader has exited and its descendants are gone. */
  readonly gone: Promise<void>;
  readonly #leader: ChildProcess;
  readonly #job: Job | null;
  #stoppedBy: StopMethod | null = null;
  #killedAtMs = Infinity;
  /** Set during the wait for a job's readers. */
  #warnOfAbort: (() => void) | null = null;
  /** The group's id may belong to another process by now. */
  #isGone = false;
  /** The member that was last seen running, which saves a search. */
  #member: number | undefined;

  /** `whenOrphaned` is null for a child that outlives this process. */
  constructor(leader: ChildProcess, whenOrphaned: FirstStep | null, job: Job | null = null) {
    this.#leader = leader;
    this.#job = job;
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
    this.#warnOfAbort?.();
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
      if (this.#job !== null && this.#hasLeftovers(id)) await this.#awaitReaders(id, this.#job);
      if (this.#stoppedBy === null) this.kill();
      else if (!this.#stoppedBy.isForGroup) this.#signal("SIGTERM");
      while (this.#hasMembers(id) && performance.now() < this.#killedAtMs + KILLED_MS) await sleep(POLL_MS);
    }
    this.#isGone = true;
  }

  /** Whether the leader has exited by itself, and other members still run. */
  #hasLeftovers(id: number): boolean {
    return this.#stoppedBy === null && this.#hasMembers(id);
  }

  /** Background jobs are killed first, because they may hold a reader's pipe open. */
  async #awaitReaders(id: number, { name, inputPipe }: Job): Promise<void> {
    // A reader that was only just forked does not have its pipe yet.
    await sleep(2 * POLL_MS);
    if (this.#stoppedBy !== null) return;
    const { readers, backgroundJobs } = leftoversOf(id, inputPipe);
    if (readers.size === 0) return;
    killTogether(backgroundJobs);
    const endMs = performance.now() + READERS_MS;
    this.#warnOfAbort = () => warnOfReaders(id, name, "stopped when the call was aborted");
    while (this.#hasLeftovers(id) && performance.now() < endMs) await sleep(POLL_MS);
    this.#warnOfAbort = null;
    if (this.#hasLeftovers(id)) warnOfReaders(id, name, `killed ${READERS_MS / 1_000} s later`);
  }

  /** A job that exits by itself, and a supervised program, may leave another group behind on purpose. */
  get #endsSession(): boolean {
    return this.#job !== null && this.#stoppedBy !== null;
  }

  #signal(signal: NodeJS.Signals): void {
    const { pid } = this.#leader;
    if (this.#isGone || pid === undefined) return;
    if (HAS_GROUPS) signalGroup(pid, signal);
    else execFile("taskkill", ["/pid", String(pid), "/t", "/f"], { windowsHide: true }, () => this.#leader.kill());
    if (!this.#endsSession) return;
    for (const group of groupsInSession(pid)) if (group !== pid) signalGroup(group, signal);
  }

  #hasMembers(id: number): boolean {
    const hasGroup = signalGroup(id, 0);
    if (!hasGroup && !this.#endsSession) return false;
    const scope = this.#endsSession ? "session" : "group";
    const isMember = (pid: number): boolean => placeOf(pid)?.[scope] === id;
    if (this.#member !== undefined && isMember(this.#member)) return true;
    const pids = listProcesses();
    if (pids === null) return hasGroup;
    this.#member = pids.find(isMember);
    return this.#member !== undefined;
  }
}

/** Names the members of the group that still run. Call it before they are signalled. */
function warnOfReaders(group: number, name: string, fate: string): void {
  const names = new Set(membersOfGroup(group).flatMap(({ pid }) => nameOf(pid) ?? []));
  if (names.size === 0) return;
  const readers = safeLine([...names].join(", "));
  const problem = `${name} has left a process with a pipe as its input (${readers}), which was ${fate}`;
  const remedy = `if its work matters, make ${name} wait for it; otherwise start it with </dev/null`;
  process.emitWarning(`${problem}: ${remedy}`, WARNING_NAME);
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
