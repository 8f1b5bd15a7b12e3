/** `fractal-tree group` */
import { GROUP_REMOVAL } from "../../operations/observe/workstreams.js";
import { FLAG, parseArguments, TEXT } from "../usage.js";
import { GROUP_COLUMNS } from "./columns.js";
import { read } from "./list-page.js";
import {
  listOutputOf,
  printAction,
  printExplanation,
  printList,
  printOwnAction,
  VERB_OPTIONS,
  verbOf,
} from "./subcommands.js";
import { printHelp, visit } from "./visit.js";

const USAGE =
  "usage: fractal-tree group list [--state STATE] | explain NAME | cancel NAME | remove NAME [--yes] [--json]";
const HELP = `Lists, explains, cancels and removes groups of workstreams.

  list                 the running groups, and then the ended ones, newest first
  explain NAME         what the group waits for or why it has failed, its streams, and where its unmerged files are
  cancel NAME          aborts the streams of a running group
  remove NAME          removes an ended group, which frees its name

  --state STATE        filter: running, converged, failed or cancelled
  --limit N            how many to list. Default: 50
  --yes                removes a group although that deletes its unmerged files
  --reason TEXT        recorded with the action`;
const OPTIONS = { ...VERB_OPTIONS, state: TEXT, yes: FLAG } as const;
const VERBS = {
  list: { words: [], flags: ["state", "limit"] },
  explain: { words: ["NAME"], flags: [] },
  cancel: { words: ["NAME"], flags: ["reason"] },
  remove: { words: ["NAME"], flags: ["yes", "reason"] },
};

export async function group(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 2 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const verb = verbOf(VERBS, { flags, words }, USAGE);
  const [, name = ""] = words;
  const output = listOutputOf(flags, USAGE);
  const { state, reason, yes } = flags;
  return visit({ flags, usage: USAGE }, (here) => {
    if (verb === "list") return printList(output, GROUP_COLUMNS, (range) => read(here, "groups", { state, ...range }));
    if (verb === "explain") return printExplanation(here, flags, "group", name);
    if (verb === "cancel") return printAction(here, flags, "group.cancel", { id: name, reason });
    return printOwnAction(here, flags, "group.remove", GROUP_REMOVAL, { id: name, reason, yes });
  });
}
