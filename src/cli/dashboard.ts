/** `fractal-tree dashboard` */
import { dashboard } from "../dashboard.js";
import { printHelp, visit } from "./terminal/visit.js";
import { parseOptions } from "./usage.js";
import { PAGE_HELP, PAGE_OPTIONS, pageOf } from "./web-page.js";

const USAGE = "usage: fractal-tree dashboard [--port N] [--host ADDRESS] [--allow-actions] [--payloads] [--json]";
const HELP = `Shows an application or a tree in a browser.
${PAGE_HELP}
  --allow-actions      enables the buttons that change something, such as retry and cancel. Default: read-only`;

const OPTIONS = { ...PAGE_OPTIONS, "allow-actions": { type: "boolean", default: false } } as const;

export async function dashboardCommand(args: readonly string[]): Promise<number> {
  const flags = parseOptions(args, OPTIONS, USAGE);
  if (flags.help === true) return printHelp(USAGE, HELP);
  const page = pageOf(flags, USAGE);
  const options = { ...page.access, allowActions: flags["allow-actions"] };
  return visit({ flags, usage: USAGE }, async (here) => {
    const { client, observer, within } = here;
    using board = dashboard(client, { ...options, timeoutMs: within.timeoutMs, runs: observer.source.runs });
    await page.keepOpen("dashboard", board.listen(page.address), here);
  });
}
