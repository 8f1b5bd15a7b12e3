#!/usr/bin/env node
/** The `fractal-tree` command. Exit codes: 0 done, 1 failed, 2 bad arguments, 128 + n ended by signal n. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseOptions, UsageError } from "./usage.js";

const USAGE =
  "usage: fractal-tree demo | agreement | consensus | raft | tasks | workflow [options] | --help | --version";

const HELP = `${USAGE}

Commands
  demo          shows a tree at work that loses a node: see fractal-tree demo --help
  agreement     shows a lock that protects a counter while processes are killed: see fractal-tree agreement --help
  tasks         shows tasks that are all done once while workers are killed: see fractal-tree tasks --help
  consensus     shows Raft: an election, replication, a crash and a barrier: see fractal-tree consensus --help
  raft          the same; with status, add, remove, replace or transfer it looks at running members and changes them
  workflow      shows a workflow whose orchestrator is killed: see fractal-tree workflow --help

Options
  --help, -h    prints this
  --version, -v prints the version`;

/** Runs with the arguments behind its name; resolves to the exit code. */
type Command = (args: readonly string[]) => Promise<number>;

/** Loaded when called for: --help need not wait for all of them. */
const COMMANDS: ReadonlyMap<string, () => Promise<Command>> = new Map([
  ["demo", async () => (await import("./demo/command.js")).demo],
  ["agreement", async () => (await import("./agreement/command.js")).agreement],
  ["tasks", async () => (await import("./tasks/command.js")).tasksDemo],
  ["consensus", async () => (await import("./consensus/command.js")).consensus],
  ["raft", async () => (await import("./consensus/command.js")).consensus],
  ["workflow", async () => (await import("./workflow/command.js")).workflow],
]);

async function main([first, ...rest]: readonly string[]): Promise<number> {
  if (first === undefined) throw new UsageError("a command is missing", USAGE);
  const load = COMMANDS.get(first);
  if (load !== undefined) return (await load())(rest);
  if (!first.startsWith("-")) throw new UsageError(`Unknown command '${first}'`, USAGE);
  const options = { help: { type: "boolean", short: "h" }, version: { type: "boolean", short: "v" } } as const;
  const { help, version } = parseOptions([first, ...rest], options, USAGE);
  if (help === true) console.log(HELP);
  else if (version === true) console.log(ownVersion());
  return 0;
}

function ownVersion(): string {
  // The distance to it differs between the sources and the build.
  let folder = import.meta.dirname;
  while (!existsSync(join(folder, "package.json"))) folder = dirname(folder);
  const { version } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as { readonly version: string };
  return version;
}

function failed(error: unknown): number {
  if (error instanceof UsageError) {
    console.error(`fractal-tree: ${error.message}\n${error.usage}`);
    return 2;
  }
  console.error(`fractal-tree: ${error instanceof Error ? error.message : String(error)}`);
  return 1;
}

process.exitCode = await main(process.argv.slice(2)).catch(failed);
