/** `fractal-tree hold` */
import { FLAG, parseArguments, TEXT, UsageError } from "../usage.js";
import { followed } from "./subcommands.js";
import { printLines, toJson } from "./text.js";
import { printHelp, visit, VISIT_OPTIONS } from "./visit.js";

const USAGE = "usage: fractal-tree hold node|run ID [--step ID] [--reason TEXT] [--release] [--json]";
const HELP = `Pauses a node or a workflow run: running work finishes, and nothing new starts until it is released.
With --json it prints { kind, id, held, by, effect }.

  --step ID            only this step of a run
  --reason TEXT        recorded with the action
  --release            ends the hold`;
const OPTIONS = { ...VISIT_OPTIONS, step: TEXT, reason: TEXT, release: FLAG } as const;

export async function hold(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 2 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const [kind = "", id] = words;
  const { step, reason, release = false } = flags;
  if (kind !== "node" && kind !== "run") throw new UsageError(`the kind must be node or run, got '${kind}'`, USAGE);
  if (id === undefined) throw new UsageError("ID is missing", USAGE);
  if (kind === "node" && step !== undefined) throw new UsageError("--step applies only to a run, not to a node", USAGE);
  const verb = release ? "release" : "hold";
  return visit({ flags, usage: USAGE, path: kind === "node" ? id : undefined }, async ({ observer, who }) => {
    const { effect } = await (kind === "node"
      ? observer.act(`node.${verb}`, { path: id, reason }, followed(who, flags))
      : observer.act(`run.${verb}`, { id, step, reason }, followed(who, flags)));
    printLines([flags.json === true ? toJson({ kind, id, held: !release, by: who, step, reason, effect }) : effect]);
  });
}
