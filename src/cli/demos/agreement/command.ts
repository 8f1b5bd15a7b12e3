/** `fractal-tree agreement`: its arguments, its output and its exit code. */
import { formatSeconds } from "../../format.js";
import { runInterruptibly } from "../../interruption.js";
import { parseOptions } from "../../usage.js";
import { withJetStream } from "../nats-server.js";
import { play, type PlayResult } from "./play.js";
import { Story } from "./story.js";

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

const OPTIONS = {
  processes: { type: "boolean", default: false },
  json: { type: "boolean", default: false },
  help: { type: "boolean", short: "h", default: false },
} as const;

/** Resolves to the exit code. @throws UsageError, Error */
export async function agreement(args: readonly string[]): Promise<number> {
  const { processes, json, help } = parseOptions(args, OPTIONS, USAGE);
  if (help) {
    console.log(HELP);
    return 0;
  }
  const story = new Story((text) => (json ? process.stderr : process.stdout).write(text));
  return runInterruptibly(async (signal) => {
    const playing = processes
      ? withJetStream((server) => play({ server, story, signal }))
      : play({ server: null, story, signal });
    const result = await playing.finally(() => story.end());
    console.log(json ? JSON.stringify({ ok: isOk(result), ...result }) : toText(result));
    return isOk(result) ? 0 : 1;
  });
}

function isOk({ count, expected, lateWriteRefused }: PlayResult): boolean {
  return count === expected && lateWriteRefused;
}

function toText(result: PlayResult): string {
  const { count, expected, takeoverMs, releaseMs, totalMs } = result;
  const rows = [
    ["count", `${count}, expected ${expected}`],
    ["next root", `after ${formatSeconds(takeoverMs)}`],
    ["lock free", `${formatSeconds(releaseMs)} after its holder was killed`],
    ["time", formatSeconds(totalMs)],
    ["result", isOk(result) ? "ok" : "NOT ok"],
  ];
  return `\n${rows.map(([name = "", value]) => `  ${name.padEnd(12)}${value}`).join("\n")}`;
}
