/** `fractal-tree consensus`, also called `raft`: the demo, or with a verb an operator's tool. */
import { once } from "node:events";
import { Story } from "../agreement/story.js";
import { FOLDER_HELP, FOLDER_USAGE, init, recover } from "../../raft/raft-folder.js";
import { interruptible } from "../../interruption.js";
import { DEMO_TREE, startNatsServer, temporaryFolder } from "../nats-server.js";
import { parseOptions, showHelp } from "../../usage.js";
import { inProcesses, inThisProcess } from "./cast.js";
import { operate, OPERATOR_HELP, OPERATOR_USAGE } from "../../raft/operate.js";
import { Play, type PlayResult } from "./play.js";

const USAGE = "usage: fractal-tree consensus [--processes] [--json] [--help]";

const HELP = `${USAGE}
${OPERATOR_USAGE}
${FOLDER_USAGE}

Without a verb, a demo: three members of Raft elect a leader and replicate writes. The leader is killed while it has a lock, which
goes to another one. It comes back from its folder, and all meet at a barrier.

  --processes       each member as a process over a real nats-server, which must be installed. Default: one process
  --json            prints the result as one JSON line, and nothing else on stdout

${FOLDER_HELP}

${OPERATOR_HELP}

Exit codes: 0 done, 1 failed, refused or no leader, 2 bad arguments.`;

const OPTIONS = { processes: { type: "boolean", default: false }, json: { type: "boolean", default: false } } as const;

/** Resolves to the exit code. @throws UsageError, Error */
export async function consensus(args: readonly string[]): Promise<number> {
  if (args.includes("--help") || args.includes("-h")) return showHelp(HELP);
  if (args[0] === "init") return init(args.slice(1));
  if (args[0] === "recover") return recover(args.slice(1));
  if (args[0]?.startsWith("-") === false) return operate(args);
  const { processes, json } = parseOptions(args, OPTIONS, USAGE);
  const { signal, exitCode, end } = interruptible();
  const story = new Story((text) => (json ? process.stderr : process.stdout).write(text));
  const result = await show(processes, story, signal).finally(end);
  if (result === null) return exitCode();
  console.log(json ? JSON.stringify(result) : toText(result));
  return result.ok ? 0 : 1;
}

/** Null if it was interrupted. */
async function show(processes: boolean, story: Story, signal: AbortSignal): Promise<PlayResult | null> {
  const interrupted = once(signal, "abort").then(() => null);
  await using folder = await temporaryFolder();
  await using server = processes ? await startNatsServer() : null;
  const cast = server === null ? inThisProcess() : inProcesses({ servers: server.url, tree: DEMO_TREE });
  await using play = new Play(cast, folder.path, story);
  return await Promise.race([play.run(), interrupted]);
}

function toText({ ok, electionMs, failoverMs, lockHandoverMs }: PlayResult): string {
  return `\n  election ${electionMs} ms, failover ${failoverMs} ms, lock handed over after ${lockHandoverMs} ms: ${ok ? "ok" : "NOT ok"}`;
}
