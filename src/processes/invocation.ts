/**
 * Decides what to spawn for a program. On Windows, Node neither finds nor runs a batch file such as `npm.cmd`, so
 * cross-spawn finds it and quotes its arguments for cmd.exe.
 *
 * Only cross-spawn's parser is used. Its `spawn` hands a missing program to cmd.exe too, so the start would seem to
 * succeed, and it then withholds the event `exit`.
 */
import type { SpawnOptions } from "node:child_process";
import { basename, resolve } from "node:path";
import { withCode } from "../base/mishaps.js";

export interface Invocation {
  readonly command: string;
  readonly args: readonly string[];
  readonly options: SpawnOptions;
}

interface Parser {
  /** The result's `file` is the program's path, if it was found. */
  readonly _parse: (command: string, args: readonly string[], options: SpawnOptions) => Invocation & { file?: string };
}

/** Rejects if a batch file is missing, or if one of its arguments has a line break, which cmd.exe cannot quote. */
export async function invocationOf(
  command: string,
  args: readonly string[],
  options: { readonly env: NodeJS.ProcessEnv; readonly cwd: string | undefined },
): Promise<Invocation> {
  const direct = { command, args, options };
  if (process.platform !== "win32") return direct;
  const { _parse: parse } = (await import("cross-spawn")).default as unknown as Parser;
  const { env, cwd } = options;
  const path = resolve(cwd ?? "", command);
  for (const candidate of basename(command) === command ? [path, command] : [path]) {
    // Given `cwd`, cross-spawn would change this process's working directory during its search.
    const parsed = parse(candidate, args, { env });
    if (parsed.file !== undefined) return { ...parsed, options: { ...parsed.options, cwd } };
  }
  // Node would answer EINVAL, without looking for the file.
  if (/\.(?:bat|cmd)$/i.test(command)) throw withCode(new Error(`${command} was not found`), "ENOENT");
  return direct;
}
