/** `fractal-tree agreement`: its arguments, its output and its exit code. */
import { formatSeconds } from "../../format.js";
import { FLAG, OUTPUT_OPTIONS, parseOptions, showHelp } from "../../usage.js";
import { withJetStream } from "../nats-server.js";
import { play, type PlayResult } from "./play.js";
import { narrate } from "./story.js";

const USAGE = "usage: fractal-tree agreement [--processes] [--json] [--help]";

const HELP = `${USAGE}

Four writers add to one counter, each when it has the lock. The root of their tree, which keeps the lock, is killed: one of two other
candidates goes on. Then a writer is killed while it has the lock. In the end the count must be right.

Options
  --processes     every candidate and writer as an operating-system process over a real nats-server, which must be installed;
                  they are killed by SIGKILL. Default: one process, memory
  --json          prints the result as one JSON line, and nothing else on stdout
  --help, -h      prints this

Exit codes: 0 the count is right, 1 it is not or the demo failed, 2 bad arguments.`;

const OPTIONS = { ...OUTPUT_OPTIONS, processes: FLAG };

/** Resolves to the exit code. @throws UsageError, Error */
export async function agreement(args: readonly string[]): Promise<number> {
  const flags = parseOptions(args, OPTIONS, USAGE);
  if (flags.help === true) return showHelp(HELP);
  return narrate(flags, toText, (story, signal) =>
    flags.processes === true
      ? withJetStream((server) => play({ server, story, signal }))
      : play({ server: null, story, signal }),
  );
}

function toText({ ok, count, expected, takeoverMs, releaseMs, totalMs }: PlayResult): string {
  return `
  count       ${count}, expected ${expected}
  next root   after ${formatSeconds(takeoverMs)}
  lock free   ${formatSeconds(releaseMs)} after its holder was killed
  time        ${formatSeconds(totalMs)}
  result      ${ok ? "ok" : "NOT ok"}`;
}
