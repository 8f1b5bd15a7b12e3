/** `fractal-tree site` */
import type { SiteDescription, SiteTask } from "../../../machines/tasks/links/site-closing.js";
import {
  countedCopies,
  reportSite,
  siteClosing,
  type SiteReport,
  whyNotClosable,
} from "../../operations/observe/sites.js";
import { counted } from "../../operations/observe/words.js";
import { FLAG, parseArguments } from "../usage.js";
import { commandText } from "./advice.js";
import { listOutputOf, printOwnAction, VERB_OPTIONS, verbOf } from "./subcommands.js";
import { printable, printLines, toJson } from "./text.js";
import { printHelp, visit } from "./visit.js";

const USAGE = "usage: fractal-tree site close PATH [--yes] [--json]";
const HELP = `Closes a site of linkTasks for good, at head office. First stop the site, and no longer declare it as a child.

  close PATH           cancels the tasks that need the site, releases the copies that it has sent, and deletes its link.
                       The copies still run. It lists the tasks that the site may have run

  --yes                goes ahead. Without it, close only says what it would do, and exits with 1
  --limit N            how many of the tasks to cancel the preview names; its JSON has all. Default: 50
  --reason TEXT        recorded with the action`;
const OPTIONS = { ...VERB_OPTIONS, yes: FLAG } as const;
const VERBS = { close: { words: ["PATH"], flags: ["yes", "limit", "reason"] } };

export async function site(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 2 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  verbOf(VERBS, { flags, words }, USAGE);
  const [, path = ""] = words;
  const { yes = false, json = false, reason } = flags;
  const { limit } = listOutputOf(flags, USAGE);
  const printFollowUps = (description: SiteDescription): void => {
    for (const line of followUpLines(description)) (json ? console.error : console.log)(printable(line));
  };
  const code = await visit({ flags, usage: USAGE, path }, async (here) => {
    const report = await reportSite(here.observer.source, path);
    if (yes) await printOwnAction(here, flags, "site.close", siteClosing(report, printFollowUps), { path, reason });
    else printLines(json ? [toJson(report)] : previewLines(report, limit));
  });
  return code === 0 && !yes ? 1 : code;
}

function previewLines(report: SiteReport, limit: number): readonly string[] {
  const { unfinished, copies } = report;
  const why = whyNotClosable(report);
  return [
    `Closing ${report.site} would release ${countedCopies(copies)}, and cancel ${counted(unfinished.length, "task")}`,
    ...unfinished.slice(0, limit).map((id) => `  ${id}`),
    ...(unfinished.length > limit ? [`  and ${unfinished.length - limit} more; raise --limit to see them`] : []),
    ...followUpLines(report),
    `Nothing was changed. ${why === undefined ? "To close the site, add --yes" : `The site cannot be closed: ${why}`}.`,
  ];
}

/** The tasks that the operator must look into. */
function followUpLines({ mayHaveRun, deadCopies }: SiteDescription): readonly string[] {
  const retry = commandText("task", "retry", "ID", "--force");
  return [
    ...listLines("The site may have run these tasks; check its own records:", mayHaveRun),
    ...listLines(`These tasks from the site are dead; to run one again, use ${retry}:`, deadCopies),
  ];
}

function listLines(heading: string, tasks: readonly SiteTask[]): readonly string[] {
  return tasks.length === 0 ? [] : [heading, ...tasks.map(({ id, type }) => `  ${id} (${type})`)];
}
