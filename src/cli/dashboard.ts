/** `fractal-tree dashboard` */
import { dashboard, type DashboardOptions } from "../dashboard.js";
import { textOf } from "../mishaps.js";
import { onAbort } from "../shared-listeners.js";
import { environment, present } from "./environment.js";
import { printHelp, visit, type Visit, VISIT_OPTIONS, wholeNumber } from "./terminal/visit.js";
import { parseOptions, UsageError } from "./usage.js";

const USAGE = "usage: fractal-tree dashboard [--port N] [--host ADDRESS] [--allow-actions] [--payloads] [--json]";
const HELP = `Shows a tree and its services in a browser, until it is interrupted. It prints the link, which holds a random token.
A token of your own goes in FRACTAL_TREE_DASHBOARD_TOKEN, and is not printed.

  --port N             default: any free one
  --host ADDRESS       default: 127.0.0.1
  --origin URL         an address by which browsers reach it, other than localhost or an IP address; repeatable
  --allow-actions      buttons may call, hold, drain, restart, retry and cancel. Default: read-only
  --payloads           shows inputs and results
  --hide FIELD         but not the values of this field; repeatable`;

const OPTIONS = {
  ...VISIT_OPTIONS,
  port: { type: "string", default: "0" },
  host: { type: "string", default: "127.0.0.1" },
  origin: { type: "string", multiple: true },
  "allow-actions": { type: "boolean", default: false },
  payloads: { type: "boolean", default: false },
  hide: { type: "string", multiple: true },
} as const;

export async function dashboardCommand(args: readonly string[]): Promise<number> {
  const flags = parseOptions(args, OPTIONS, USAGE);
  if (flags.help === true) return printHelp(USAGE, HELP);
  const address = { host: flags.host, port: wholeNumber("port", flags.port, USAGE) };
  const token = environment("FRACTAL_TREE_DASHBOARD_TOKEN");
  const options: DashboardOptions = {
    ...present({ token, origins: flags.origin }),
    allowActions: flags["allow-actions"],
    payloads: flags.payloads && { hide: flags.hide ?? [] },
  };
  return visit({ flags, usage: USAGE }, async (here) => {
    const { client, observer, within } = here;
    using board = dashboard(client, { ...options, timeoutMs: within.timeoutMs, runs: observer.source.runs });
    await using server = await board.listen(address).catch((error: unknown) => {
      throw new UsageError(`${textOf(error)}; give another --port or --host`, USAGE);
    });
    const url = token === undefined ? server.url : new URL("/", server.url).href;
    console.log(flags.json === true ? JSON.stringify({ url }) : `The dashboard of ${client.root} is at ${url}`);
    await untilOver(here);
  });
}

function untilOver({ client, within: { signal } }: Visit): Promise<unknown> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve(null);
    onAbort(signal, () => resolve(null));
    client.on("node.ended", resolve);
  });
}
