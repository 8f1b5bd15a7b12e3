/** `fractal-tree run` */
import { buffer } from "node:stream/consumers";
import { parseJsonInput } from "../json-input.js";
import { parseArguments, UsageError } from "../usage.js";
import { RUN_COLUMNS } from "./columns.js";
import { read } from "./list-page.js";
import { checkForce, checkHasFilter, checkSelection, limitOf, printAction, printList, verbOf } from "./subcommands.js";
import { printHelp, visit, VISIT_OPTIONS } from "./visit.js";

const USAGE =
  "usage: fractal-tree run list | signal ID NAME [INPUT] | retry ID|--all | cancel ID|--all | retry-undo ID";
const HELP = `Lists and controls workflow runs.

  list                 the runs that match the filter, newest first, with their definition's version and next deadline
  signal ID NAME       sends a signal. Its value, INPUT, is JSON, or - to read JSON from stdin. Default: null
  retry ID|--all       repeats the failed steps of a run, and any steps that were undone
  cancel ID|--all      cancels a run for good; its undo steps run. --all needs a filter
  retry-undo ID        retries an undo step that has failed

  --status STATUS      filter: pending, running, paused, cancelling, completed, failed or cancelled
  --name WORKFLOW      filter: runs of this workflow
  --tag TAG            filter: runs with this tag
  --waits-for WHAT     filter: such as signal:approved, sleep or retryUndo
  --all                acts on every run that matches the filter
  --step ID            signals, retries or cancels only this step of one run
  --force              retries one run although its actor no longer waits for it
  --limit N            how many to list. Default: 50
  --reason TEXT        recorded with the action`;
const TEXT = { type: "string" } as const;
const FILTER = { status: TEXT, name: TEXT, tag: TEXT, "waits-for": TEXT } as const;
const OPTIONS = {
  ...VISIT_OPTIONS,
  ...FILTER,
  step: TEXT,
  limit: TEXT,
  reason: TEXT,
  all: { type: "boolean" },
  force: { type: "boolean" },
} as const;
const OF_RUNS = { words: ["[ID]"], flags: [...Object.keys(FILTER), "all", "step", "reason"] };
const VERBS = {
  list: { words: [], flags: [...Object.keys(FILTER), "limit"] },
  signal: { words: ["ID", "NAME", "[INPUT]"], flags: ["step", "reason"] },
  retry: { ...OF_RUNS, flags: [...OF_RUNS.flags, "force"] },
  cancel: OF_RUNS,
  "retry-undo": { words: ["ID"], flags: ["reason"] },
};

export async function run(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 4 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const verb = verbOf(VERBS, { flags, words }, USAGE);
  const [, id = "", name = "", input = "null"] = words;
  const { step, reason, all } = flags;
  const filter = { status: flags.status, name: flags.name, tag: flags.tag, waitsFor: flags["waits-for"] };
  const output = { ...flags, limit: limitOf(flags, USAGE) };
  if (verb === "retry" || verb === "cancel") checkSelection(words[1], all, filter, USAGE);
  if (verb === "cancel" && all === true) checkHasFilter(flags, FILTER, USAGE);
  if (all === true && step !== undefined) throw new UsageError("--step needs the ID of one run", USAGE);
  checkForce(flags, USAGE);
  const value = parseJsonInput(input === "-" ? await buffer(process.stdin) : input, USAGE);
  return visit({ flags, usage: USAGE }, (here) => {
    if (verb === "list") return printList(output, (range) => read(here, "runs", { ...filter, ...range }), RUN_COLUMNS);
    if (verb === "signal") return printAction(here, flags, "run.signal", { id, name, value, step, reason });
    if (verb === "retry-undo") return printAction(here, flags, "run.retryUndo", { id, reason });
    if (all === true) return printAction(here, flags, `run.${verb}Many`, { ...filter, reason });
    if (verb === "retry") return printAction(here, flags, "run.retry", { id, step, reason, force: flags.force });
    return printAction(here, flags, "run.cancel", { id, step, reason });
  });
}
