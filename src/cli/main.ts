#!/usr/bin/env node
/** The `fractal-tree` command. Exit codes: 0 done, 1 failed, 2 bad arguments, 128 + n ended by signal n. */
import { readFileSync } from "node:fs";
import { codeOf, textOf } from "../base/mishaps.js";
import { SECTIONS, suggestionFor } from "./commands.js";
import { hideSecretsIn } from "./output.js";
import { packagePath } from "./package-path.js";
import { parseOptions, UnknownArgumentError, UsageError } from "./usage.js";

const USAGE = "usage: fractal-tree COMMAND [options] | --help | --version";

const HELP = [
  USAGE,
  "Operates the durable actors, tasks, workflows and schedules of an application, and the tree below them.\nName the application with --storage postgres://… or FRACTAL_TREE_STORAGE. On a folder, only backup and restore work.",
  ...Object.entries(SECTIONS).map(([heading, commands]) =>
    [heading, ...Object.entries(commands).map(([name, { summary }]) => `  ${name.padEnd(12)}${summary}`)].join("\n"),
  ),
  "fractal-tree COMMAND --help describes each command.",
].join("\n\n");

const COMMANDS = new Map(Object.values(SECTIONS).flatMap((commands) => Object.entries(commands)));

async function main([first, ...rest]: readonly string[]): Promise<number> {
  if (first === undefined) throw new UsageError("a command is missing", USAGE);
  const load = COMMANDS.get(first)?.load;
  if (load !== undefined) return (await load())(rest);
  if (!first.startsWith("-")) throw new UnknownArgumentError(`Unknown command '${first}'`, USAGE);
  const options = { help: { type: "boolean", short: "h" }, version: { type: "boolean", short: "v" } } as const;
  const { help, version } = parseOptions([first, ...rest], options, USAGE);
  if (help === true) console.log(HELP);
  else if (version === true) console.log(ownVersion());
  return 0;
}

function ownVersion(): string {
  const { version } = JSON.parse(readFileSync(packagePath("package.json"), "utf8")) as { readonly version: string };
  return version;
}

function failed(error: unknown): number {
  const isUnknown = error instanceof UnknownArgumentError;
  const message = textOf(error) + (isUnknown ? suggestionFor(process.argv[2] ?? "") : "");
  // The arguments may be the very ones that could not be parsed.
  if (process.argv.includes("--json")) console.log(JSON.stringify({ error: { code: codeOf(error), message } }));
  if (error instanceof UsageError) {
    console.error(`fractal-tree: ${message}\n${error.usage}`);
    return 2;
  }
  console.error(`fractal-tree: ${message}`);
  return 1;
}

/** Node.js would print the error past the streams. */
function crash(error: unknown): void {
  console.error(error);
  process.exit(1);
}

hideSecretsIn(process.stdout);
hideSecretsIn(process.stderr);
process.on("uncaughtException", crash);
process.exitCode = await main(process.argv.slice(2)).catch(failed);
