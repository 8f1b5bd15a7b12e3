/** `fractal-tree drain` and `fractal-tree restart` */
import { drainAndWait } from "../../operations/observe/drain.js";
import { parseArguments, TEXT, UsageError } from "../usage.js";
import { atNodeOrAlias } from "./aliases.js";
import { printAction, printOwnAction } from "./subcommands.js";
import { printHelp, type Visit, visit, VISIT_OPTIONS } from "./visit.js";

const OPTIONS = { ...VISIT_OPTIONS, reason: TEXT } as const;
const REASON_HELP = "  --reason TEXT        recorded with the action";

const DRAIN_USAGE = "usage: fractal-tree drain [node] PATH [--reason TEXT] [--json]";
const DRAIN_HELP = `Makes a node reject new calls until it is restarted, and waits for the calls that it has accepted.
It exits with 0 once none is left, also if the node was draining already.

${REASON_HELP}`;

const RESTART_USAGE = "usage: fractal-tree restart [node] PATH [--reason TEXT] [--json]";
const RESTART_HELP = `Makes a node's supervisor restart it, also if the node is frozen.
It exits with 0 once the new node is ready, and with 1 if that fails to start.

${REASON_HELP}`;

type Flags = ReturnType<typeof parseArguments<typeof OPTIONS>>["flags"];

export function drain(args: readonly string[]): Promise<number> {
  return actOnNode(args, DRAIN_USAGE, DRAIN_HELP, (here, flags, path) =>
    printOwnAction(here, flags, "node.drain", drainAndWait, { path, reason: flags.reason }),
  );
}

export function restart(args: readonly string[]): Promise<number> {
  return actOnNode(args, RESTART_USAGE, RESTART_HELP, (here, flags, path) =>
    printAction(here, flags, "node.restart", { path, reason: flags.reason }),
  );
}

async function actOnNode(
  args: readonly string[],
  usage: string,
  help: string,
  act: (here: Visit, flags: Flags, path: string) => Promise<unknown>,
): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage, wordsMax: 2 });
  if (flags.help === true) return printHelp(usage, help);
  // `hold` and `explain` need the kind before the path, so it is accepted here too.
  if (words.length === 2 && words[0] !== "node")
    throw new UsageError(`the kind must be node, got '${words[0]}'`, usage);
  const path = words.at(-1);
  if (path === undefined) throw new UsageError("PATH is missing", usage);
  return visit({ flags, usage, path }, (here) => atNodeOrAlias(here, (found) => act(here, flags, found)));
}
