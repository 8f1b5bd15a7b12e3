/** `fractal-tree actors`: its arguments, its output and its exit code. */
import { formatCount, formatSeconds } from "../../format.js";
import { FLAG, OUTPUT_OPTIONS, parseOptions, showHelp } from "../../usage.js";
import { narrate } from "../agreement/story.js";
import { inMemory, onProcesses } from "./cluster.js";
import { type ActorsResult, playActors } from "./play.js";

const USAGE = "usage: fractal-tree actors [--processes] [--json] [--help]";

const HELP = `${USAGE}

Three hosts run 100 orders as durable actors, each with two timers. Two hosts are killed while a client sends events.
Each order keeps a journal, which is compared at the end with the events that the client saw acknowledged.
To list or operate the actors of your own tree, use fractal-tree actor.

Options
  --processes     hosts as operating-system processes that die by SIGKILL, and the orders in JetStream on a real
                  nats-server, which must be installed. Default: one process, memory
  --json          prints the result as one JSON line, and nothing else on stdout
  --help, -h      prints this

Exit codes: 0 every event and timer was applied once, 1 not so, 2 bad arguments.`;

const OPTIONS = { ...OUTPUT_OPTIONS, processes: FLAG };

/** Resolves to the exit code. @throws UsageError, Error */
export async function actorsDemo(args: readonly string[]): Promise<number> {
  const flags = parseOptions(args, OPTIONS, USAGE);
  if (flags.help === true) return showHelp(HELP);
  const on = flags.processes === true ? onProcesses : inMemory;
  return narrate(flags, toText, (story, signal) => on((cluster) => playActors(cluster, story, signal)));
}

function toText(result: ActorsResult): string {
  return `
  orders      ${formatCount(result.orders)}, on hosts of which ${result.killed} were killed
  applied     ${formatCount(result.events)} events and ${formatCount(result.timersFired)} timers: ${result.lost} lost, ${result.doubled} doubled
  time        ${formatSeconds(result.totalMs)}
  result      ${result.ok ? "ok" : "NOT ok"}`;
}
