/** `fractal-tree schedule` */
import { parseArguments } from "../usage.js";
import { SCHEDULE_COLUMNS } from "./columns.js";
import { read } from "./list-page.js";
import { listOutputOf, printAction, printList, VERB_OPTIONS, verbOf } from "./subcommands.js";
import { printHelp, visit } from "./visit.js";

const USAGE = "usage: fractal-tree schedule list [PREFIX] | pause NAME | resume NAME | run NAME | remove NAME [--json]";
const HELP = `Lists and controls schedules.

  list [PREFIX]        the schedules with their next tick, sorted by name
  pause NAME           stops its ticks
  resume NAME          continues with the next tick after now
  run NAME             starts one extra task or run now
  remove NAME          deletes it. Tasks and runs that have started continue

  --limit N            how many to list. Default: 50
  --reason TEXT        recorded with the action`;
const ACTION = { words: ["NAME"], flags: ["reason"] };
const LIST = { words: ["[PREFIX]"], flags: ["limit"] };
const VERBS = { list: LIST, pause: ACTION, resume: ACTION, run: ACTION, remove: ACTION };

export async function schedule(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, VERB_OPTIONS, { usage: USAGE, wordsMax: 2 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const verb = verbOf(VERBS, { flags, words }, USAGE);
  const [, id = ""] = words;
  const output = listOutputOf(flags, USAGE);
  return visit({ flags, usage: USAGE }, (here) =>
    verb === "list"
      ? printList(output, SCHEDULE_COLUMNS, (range) => read(here, "schedules", { prefix: id, ...range }))
      : printAction(here, flags, `schedule.${verb}`, { id, reason: flags.reason }),
  );
}
