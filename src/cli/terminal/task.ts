/** `fractal-tree task` */
import { FLAG, parseArguments, TEXT } from "../usage.js";
import { PAUSED_COLUMNS, TASK_COLUMNS } from "./columns.js";
import { read } from "./list-page.js";
import { listOutputOf, printAction, printExplanation, printList, VERB_OPTIONS, verbOf } from "./subcommands.js";
import { printHelp, visit, visitInBulk } from "./visit.js";

const USAGE =
  "usage: fractal-tree task list | explain ID | run ID | retry ID|--all | cancel ID|--all | pause TYPE | resume TYPE | paused";
const HELP = `Lists and controls tasks.

  list                 the tasks that match the filter, newest first
  explain ID           the task's state, what it waits for, and why its attempts have failed
  run ID               makes a delayed task due now, also one that is snoozed or waits for a retry
  retry ID|--all       queues a dead, cancelled or expired task again. --all means dead tasks unless --state is given
  cancel ID|--all      cancels a task. --all needs a filter
  pause TYPE           no task of this type starts until it is resumed; new ones are still accepted
  resume TYPE          lets tasks of this type start again
  paused               lists the paused types

  --state STATE        filter: delayed, limited, waiting, running, completed, dead, cancelled or expired
  --type TYPE          filter: tasks of this type
  --capability LABEL   filter: tasks that need this capability
  --all                acts on the tasks that match the filter. retry skips some, such as replaced ones
  --force              retries one task although its actor or workflow step no longer waits for it
  --limit N            how many to list. Default: 50
  --reason TEXT        recorded with the action

retry --all exits with 1 if the input of a task is too large or cannot be read.`;
/** The other reasons for a skip mean that the task should not run again. */
const FAILURES = ["TOO_LARGE", "UNREADABLE_TASK"];
const OPTIONS = { ...VERB_OPTIONS, state: TEXT, type: TEXT, capability: TEXT, all: FLAG, force: FLAG } as const;
const FILTER = ["state", "type", "capability"];
const VERBS = {
  list: { words: [], flags: [...FILTER, "limit"] },
  explain: { words: ["ID"], flags: [] },
  run: { words: ["ID"], flags: ["reason"] },
  retry: { words: ["[ID]"], flags: ["force", "reason"], filter: FILTER },
  cancel: { words: ["[ID]"], flags: ["reason"], filter: FILTER, needsFilter: true },
  pause: { words: ["TYPE"], flags: ["reason"] },
  resume: { words: ["TYPE"], flags: ["reason"] },
  paused: { words: [], flags: ["limit"] },
};

export async function task(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 2 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const verb = verbOf(VERBS, { flags, words }, USAGE);
  const [, id = ""] = words;
  const { state, type, capability, reason } = flags;
  const filter = { state, type, capability };
  const output = listOutputOf(flags, USAGE);
  if (verb === "retry" && flags.all === true)
    return visitInBulk({ flags, usage: USAGE }, async (here) => {
      const { reasons = {} } = await printAction(here, flags, "task.retryMany", { ...filter, reason });
      return !FAILURES.some((code) => code in reasons);
    });
  return visit({ flags, usage: USAGE }, (here) => {
    if (verb === "list")
      return printList(output, TASK_COLUMNS, (range) => read(here, "tasks", { ...filter, ...range }));
    if (verb === "paused") return printList(output, PAUSED_COLUMNS, (range) => read(here, "pausedTypes", range));
    if (verb === "explain") return printExplanation(here, flags, "task", id);
    if (verb === "run") return printAction(here, flags, "task.run", { id, reason });
    if (verb === "pause" || verb === "resume")
      return printAction(here, flags, `task.${verb}Type`, { type: id, reason });
    if (flags.all === true) return printAction(here, flags, "task.cancelMany", { ...filter, reason });
    if (verb === "retry") return printAction(here, flags, "task.retry", { id, reason, force: flags.force });
    return printAction(here, flags, "task.cancel", { id, reason });
  });
}
