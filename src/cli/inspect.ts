/** `fractal-tree inspect` */
import { serveView } from "../operations/dashboard/inspector/inspector.js";
import { present } from "../operations/observe/params.js";
import { printHelp, visit } from "./terminal/visit.js";
import { FLAG, parseArguments, TEXT, TEXTS, wholeNumber } from "./usage.js";
import { PAGE_HELP, PAGE_OPTIONS, pageOf } from "./web-page.js";

const USAGE = "usage: fractal-tree inspect [PATH] [--machines] [--actors-max N] [--heartbeats] [--port N] [--json]";
const HELP = `Shows a tree, or the subtree at PATH, in Stately's inspector, whose scripts can read all that is shown.
Payloads come only from nodes with the option revealPayloads.
${PAGE_HELP}
  --machines           shows only machines and their events, without the nodes and their COORD_* messages
  --actors-max N       nodes that are shown, those nearest to the top first. Default: 200
  --actor KIND[/ID]    shows this durable actor, or ten of this kind. May be repeated. Default: ten of each kind
  --live KIND[/ID]     the same for live actors. With one of these two flags, only the named actors are shown
  --heartbeats         shows beats, reports and acknowledgements, too
  --inspector-url URL  default: https://stately.ai/inspect`;

const OPTIONS = {
  ...PAGE_OPTIONS,
  "actors-max": TEXT,
  actor: TEXTS,
  live: TEXTS,
  machines: FLAG,
  heartbeats: FLAG,
  "inspector-url": TEXT,
} as const;

export async function inspect(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 1 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const page = pageOf(flags, USAGE);
  const options = {
    ...page.address,
    ...page.access,
    ...present({
      durableActors: flags.actor,
      liveActors: flags.live,
      heartbeats: flags.heartbeats,
      inspectorUrl: flags["inspector-url"],
    }),
    actorsMax: wholeNumber("actors-max", flags["actors-max"], USAGE) ?? 200,
  };
  const view = { machinesOnly: flags.machines === true };
  return visit({ flags, usage: USAGE, path: words[0] }, (here) =>
    page.keepOpen("inspector", serveView(here.client, { ...options, path: here.path }, view), here),
  );
}
