/** Runs a program in Linux namespaces of its own, so that its neighbours cannot prove its exit. */
import { spawnSync } from "node:child_process";

/** Returns the arguments of `unshare` that come before a command, or null where the system forbids these namespaces. */
export function unshareArguments(flags: readonly string[]): readonly string[] | null {
  const choices = [flags, ["--user", "--map-root-user", ...flags]];
  return choices.find((choice) => spawnSync("unshare", [...choice, "true"]).status === 0) ?? null;
}

/** Gives a command its own host name where the system allows that. It keeps its process id, so signals reach it. */
export function underHostName(name: string, line: readonly string[]): readonly string[] {
  const flags = unshareArguments(["--uts"]);
  return flags === null ? line : ["unshare", ...flags, "sh", "-c", 'hostname "$0" && exec "$@"', name, ...line];
}
