/** `fractal-tree task` */
import { parseArguments } from "../usage.js";
import { PAUSED_COLUMNS, TASK_COLUMNS } from "./columns.js";
import { read } from "./list-page.js";
import { checkForce, checkSelection, limitOf, printAction, printList, verbOf } from "./subcommands.js";
import { printHelp, visit, VISIT_OPTIONS } from "./visit.js";

const USAGE = "usage: fractal-tree task list | retry ID|--all | cancel ID|--all | pause TYPE | resume TYPE | paused";
const HELP = `Lists and controls tasks.

  list                 the tasks that match the filter, newest first
  retry ID|--all       queues a dead, cancelled or expired task again. --all means dead tasks unless --state is given
  cancel ID|--all      cancels a task. --all needs a filter
  pause TYPE           no task of this type starts until it is resumed
  resume TYPE          lets tasks of this type start again
  paused               lists the paused types

  --state STATE        filter: delayed, limited, waiting, running, completed, dead, cancelled or expired
  --type TYPE          filter: tasks of this type
  --capability LABEL   filter: tasks that need this capability
  --all                acts on every task that matches the filter
  --force              retries one task although its actor or workflow step no longer waits for it
  --limit N            how many to list. Default: 50
  --reason TEXT        recorded with the action`;
const TEXT = { type: "string" } as const;
const OPTIONS = {
  ...VISIT_OPTIONS,
  state: TEXT,
  type: TEXT,
  capability: TEXT,
  limit: TEXT,
  reason: TEXT,
  all: { type: "boolean" },
  force: { type: "boolean" },
} as const;
const FILTER = ["state", "type", "capability"];
const OF_TASKS = { words: ["[ID]"], flags: [...FILTER, "all", "reason"] };
const OF_TYPE = { words: ["TYPE"], flags: ["reason"] };
const VERBS = {
  list: { words: [], flags: [...FILTER, "limit"] },
  retry: { ...OF_TASKS, flags: [...OF_TASKS.flags, "force"] },
  cancel: OF_TASKS,
  pause: OF_TYPE,
  resume: OF_TYPE,
  paused: { words: [], flags: ["limit"] },
};

export async function task(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 2 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const verb = verbOf(VERBS, { flags, words }, USAGE);
  const [, id] = words;
  const { state, type, capability, reason } = flags;
  const filter = { state, type, capability };
  const output = { ...flags, limit: limitOf(flags, USAGE) };
  if (verb === "retry" || verb === "cancel") checkSelection(id, flags.all, filter, USAGE);
  checkForce(flags, USAGE);
  return visit({ flags, usage: USAGE }, (here) => {
    if (verb === "list")
      return printList(output, (range) => read(here, "tasks", { ...filter, ...range }), TASK_COLUMNS);
    if (verb === "paused") return printList(output, (range) => read(here, "pausedTypes", range), PAUSED_COLUMNS);
    if (verb === "pause" || verb === "resume")
      return printAction(here, flags, `task.${verb}Type`, { type: id ?? "", reason });
    if (id === undefined) return printAction(here, flags, `task.${verb}Many`, { ...filter, reason });
    if (verb === "retry") return printAction(here, flags, "task.retry", { id, reason, force: flags.force });
    return printAction(here, flags, "task.cancel", { id, reason });
  });
}
