/** What Linux's /proc says about running processes. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";

/** A session has one or more process groups. `timeout` and a shell's job control make groups, and a daemon a session. */
export interface ProcessPlace {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** In clock ticks since the boot. */
  readonly startedAt: number;
}

/** Positions among the fields that follow the name in /proc/PID/stat. */
const THREADS_FIELD = 17;
const START_FIELD = 19;

/** Returns the ids of all processes, or null without Linux's /proc. */
export function listProcesses(): number[] | null {
  if (process.platform !== "linux") return null;
  try {
    const names = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
    return names.map(Number);
  } catch {
    return null;
  }
}

/** Returns null for a process that has ended. That includes zombies, which a container without an init never reaps. */
export function placeOf(pid: number): ProcessPlace | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    const [state, parent, group, session] = fields;
    // A process keeps its sockets until its last thread has exited.
    const isRunning = state !== "Z" || Number(fields[THREADS_FIELD]) > 1;
    if (!isRunning) return null;
    const startedAt = Number(fields[START_FIELD]);
    return { pid, parent: Number(parent), group: Number(group), session: Number(session), startedAt };
  } catch {
    return null;
  }
}

/** Returns the name of a process's program, without its arguments, or null if the process has ended. */
export function nameOf(pid: number): string | null {
  try {
    return readFileSync(`/proc/${pid}/comm`, "utf8").trimEnd();
  } catch {
    return null;
  }
}

/** The oldest comes first. */
export function membersOfGroup(id: number): ProcessPlace[] {
  const members = allPlaces().filter(({ group }) => group === id);
  return members.toSorted((one, other) => one.startedAt - other.startedAt || one.pid - other.pid);
}

export function groupsInSession(id: number): Set<number> {
  const members = allPlaces().filter(({ session }) => session === id);
  return new Set(members.map(({ group }) => group));
}

function allPlaces(): ProcessPlace[] {
  return (listProcesses() ?? []).flatMap((pid) => placeOf(pid) ?? []);
}

/** Returns the name of the pipe behind a descriptor, such as `pipe:[4711]`, or null if that is no pipe. */
export function pipeOf(pid: number, fd: number): string | null {
  try {
    const name = readlinkSync(`/proc/${pid}/fd/${fd}`);
    return name.startsWith("pipe:") ? name : null;
  } catch {
    return null;
  }
}
