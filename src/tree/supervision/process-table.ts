/** What Linux's /proc says about running processes. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";

/** A session has one or more process groups. `timeout` and a shell's job control make groups, and a daemon a session. */
export interface ProcessPlace {
  readonly group: number;
  readonly session: number;
}

/** The position of the number of threads among the fields that follow the name in /proc/PID/stat. */
const THREADS_FIELD = 17;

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
    const [state, , group, session] = fields;
    // A process keeps its sockets until its last thread has exited.
    const isRunning = state !== "Z" || Number(fields[THREADS_FIELD]) > 1;
    return isRunning ? { group: Number(group), session: Number(session) } : null;
  } catch {
    return null;
  }
}

export function membersOfGroup(id: number): number[] {
  return (listProcesses() ?? []).filter((pid) => placeOf(pid)?.group === id);
}

export function groupsInSession(id: number): Set<number> {
  const places = (listProcesses() ?? []).map(placeOf);
  return new Set(places.flatMap((place) => (place?.session === id ? [place.group] : [])));
}

/** Returns the name of the pipe that is a process's standard input, such as `pipe:[4711]`, or null if that is no pipe. */
export function inputPipeOf(pid: number): string | null {
  try {
    const name = readlinkSync(`/proc/${pid}/fd/0`);
    return name.startsWith("pipe:") ? name : null;
  } catch {
    return null;
  }
}
