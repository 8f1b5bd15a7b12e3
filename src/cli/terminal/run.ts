/** `fractal-tree run` */
import { readJsonInput } from "../json-input.js";
import { FLAG, parseArguments, TEXT } from "../usage.js";
import { RUN_COLUMNS } from "./columns.js";
import { read } from "./list-page.js";
import { listOutputOf, printAction, printExplanation, printList, VERB_OPTIONS, verbOf } from "./subcommands.js";
import { printHelp, visit, visitInBulk } from "./visit.js";

const USAGE =
  "usage: fractal-tree run list | explain ID | signal ID NAME [INPUT] | retry ID|--all | cancel ID|--all | pause ID | resume ID | retry-undo ID";
const HELP = `Lists and controls workflow runs.

  list                 the runs that match the filter, newest first, with their definition's version and next deadline
  explain ID           the run's status, and what each of its steps waits for
  signal ID NAME       sends a signal. Its value, INPUT, is JSON, or - to read JSON from stdin. Default: null
  retry ID|--all       repeats a run's failed and undone steps, and those that depend on them. --all means failed runs
  cancel ID|--all      cancels a run for good; its undo steps run. --all needs a filter
  pause ID             lets running steps finish, and starts no new ones
  resume ID            continues a paused run
  retry-undo ID        retries an undo step that has failed

  --status STATUS      filter: pending, running, paused, cancelling, completed, failed or cancelled
  --name WORKFLOW      filter: runs of this workflow
  --tag TAG            filter: runs with this tag
  --waits-for WHAT     filter: such as signal:approved, sleep or retryUndo
  --all                acts on the runs that match the filter
  --step ID            acts on this step of one run; retry and cancel also affect the steps that depend on it
  --force              retries one run although its actor no longer waits for it
  --keep-keys          retries with the old idempotency key of each step whose effect may stand; explain names them
  --limit N            how many to list. Default: 50
  --reason TEXT        recorded with the action

To retry a child run, retry its parent: alone, an ended child needs --force, unless its top run has no actor and has
failed or completed. retry --all skips child runs, and runs that their actor no longer waits for. A forced run is not
cancelled with its owner. retry-undo keeps the idempotency key of the failed undo step.

If an uncertain step could take effect twice, retry is rejected, and retry --all skips the run. Check the effect, and
then name the step with --step. Put commas between several steps.

--all exits with 1 if a run could not be changed. It times out only if it makes no progress for --timeout-ms.`;
const FILTER_OPTIONS = { status: TEXT, name: TEXT, tag: TEXT, "waits-for": TEXT } as const;
const OPTIONS = { ...VERB_OPTIONS, ...FILTER_OPTIONS, step: TEXT, all: FLAG, force: FLAG, "keep-keys": FLAG } as const;
const FILTER = Object.keys(FILTER_OPTIONS);
const VERBS = {
  list: { words: [], flags: [...FILTER, "limit"] },
  explain: { words: ["ID"], flags: [] },
  signal: { words: ["ID", "NAME", "[INPUT]"], flags: ["step", "reason"] },
  retry: { words: ["[ID]"], flags: ["step", "force", "keep-keys", "reason"], filter: FILTER },
  cancel: { words: ["[ID]"], flags: ["step", "reason"], filter: FILTER, needsFilter: true },
  pause: { words: ["ID"], flags: ["step", "reason"] },
  resume: { words: ["ID"], flags: ["step", "reason"] },
  "retry-undo": { words: ["ID"], flags: ["reason"] },
};

export async function run(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 4 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const verb = verbOf(VERBS, { flags, words }, USAGE);
  const [, id = "", name = "", input = "null"] = words;
  const { step, reason, all, force, "keep-keys": keepKeys } = flags;
  const filter = { status: flags.status, name: flags.name, tag: flags.tag, waitsFor: flags["waits-for"] };
  const output = listOutputOf(flags, USAGE);
  const value = await readJsonInput(input, USAGE);
  if (all === true)
    return visitInBulk({ flags, usage: USAGE }, async (here) => {
      const { failed, hasMore } = await (verb === "retry"
        ? printAction(here, flags, "run.retryMany", { ...filter, reason, keepKeys })
        : printAction(here, flags, "run.cancelMany", { ...filter, reason }));
      return failed === 0 && !hasMore;
    });
  return visit({ flags, usage: USAGE }, (here) => {
    if (verb === "list") return printList(output, RUN_COLUMNS, (range) => read(here, "runs", { ...filter, ...range }));
    if (verb === "signal") return printAction(here, flags, "run.signal", { id, name, value, step, reason });
    if (verb === "explain") return printExplanation(here, flags, "run", id);
    if (verb === "pause") return printAction(here, flags, "run.hold", { id, step, reason });
    if (verb === "resume") return printAction(here, flags, "run.release", { id, step, reason });
    if (verb === "retry-undo") return printAction(here, flags, "run.retryUndo", { id, reason });
    if (verb === "retry") return printAction(here, flags, "run.retry", { id, step, reason, force, keepKeys });
    return printAction(here, flags, "run.cancel", { id, step, reason });
  });
}
