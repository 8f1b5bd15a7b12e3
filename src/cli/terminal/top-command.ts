/** `fractal-tree top` */
import { formatTable } from "../format.js";
import { parseArguments } from "../usage.js";
import { incidentsPage, nodeWays } from "./node-pages.js";
import { servicePages } from "./service-pages.js";
import { Terminal } from "./terminal.js";
import { KEYS, Top } from "./top.js";
import { TreePage } from "./tree-page.js";
import { printChanges } from "./tree.js";
import { printHelp, visit, VISIT_OPTIONS } from "./visit.js";

const USAGE = "usage: fractal-tree top [PATH] [--allow-actions] [--json]";
const HELP = `Shows a tree and its services live. Without a terminal, or with --json, it prints lines as watch --load does.
The tree updates at once, and other views, such as queues, runs and locks, every two seconds. Unlike the dashboard, top
has no option to hide fields of inputs and results. NO_COLOR turns its colours off.

${formatTable(KEYS.map((cells) => ["", ...cells]))}

  --allow-actions      enables the keys that change something, such as retry and cancel; each asks first`;
const OPTIONS = { ...VISIT_OPTIONS, "allow-actions": { type: "boolean" } } as const;

export async function top(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 1 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const { json = false, "allow-actions": allowsActions = false } = flags;
  return visit({ flags, usage: USAGE, path: words[0] }, async (here) => {
    const view = await here.client.followTree(here.path, here.within);
    if (json || !process.stdout.isTTY || !process.stdin.isTTY)
      return printChanges(view, { json, load: true }, here.client.clock);
    const tree = new TreePage(view, (path) => nodeWays(here, path));
    const pages = { tree: () => tree, incidents: () => incidentsPage(here), ...servicePages(here) };
    const model: Top = new Top(
      { pages, allowsActions, changed: () => terminal.draw(), quit: () => view.close() },
      tree,
    );
    using terminal = new Terminal(model);
    for await (const change of view) {
      tree.take(change);
      terminal.draw();
    }
  });
}
