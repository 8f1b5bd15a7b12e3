/** `fractal-tree group` */
import { parseArguments, TEXT } from "../usage.js";
import { GROUP_COLUMNS } from "./columns.js";
import { read } from "./list-page.js";
import { listOutputOf, printExplanation, printList, VERB_OPTIONS, verbOf } from "./subcommands.js";
import { printHelp, visit } from "./visit.js";

const USAGE = "usage: fractal-tree group list [--state STATE] | explain NAME [--json]";
const HELP = `Lists and explains groups of workstreams.

  list                 the running groups, and then the ended ones, newest first
  explain NAME         what the group waits for or why it has failed, its streams, and where its unmerged files are

  --state STATE        filter: running, converged, failed or cancelled
  --limit N            how many to list. Default: 50`;
const OPTIONS = { ...VERB_OPTIONS, state: TEXT } as const;
const VERBS = { list: { words: [], flags: ["state", "limit"] }, explain: { words: ["NAME"], flags: [] } };

export async function group(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 2 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const verb = verbOf(VERBS, { flags, words }, USAGE);
  const [, name = ""] = words;
  const output = listOutputOf(flags, USAGE);
  return visit({ flags, usage: USAGE }, (here) =>
    verb === "list"
      ? printList(output, GROUP_COLUMNS, (range) => read(here, "groups", { state: flags.state, ...range }))
      : printExplanation(here, flags, "group", name),
  );
}
