/** `fractal-tree tasks`: its arguments, its environment, its output and its exit code. */
import { narrate } from "../agreement/story.js";
import { boardLimits } from "../../environment.js";
import { folderOf } from "../folder.js";
import { formatCount, formatSeconds } from "../../format.js";
import { FLAG, OUTPUT_OPTIONS, parseOptions, showHelp, TEXT } from "../../usage.js";
import { onProcesses, onThreads } from "./ground.js";
import { playTasks, type TasksResult } from "./play.js";

const USAGE = "usage: fractal-tree tasks [--dir <folder>] [--processes] [--json] [--help]";

const HELP = `${USAGE}

Four workers digest (SHA-256) every file under a folder, a task for each. Twice a worker is killed in the middle of a task, which
then goes to another one. The board's trail accounts for every task, and a plain digest of the folder checks the result.

Options
  --dir <folder>  the folder; default: node_modules in this folder, or else that of fractal-tree itself
  --processes     workers as operating-system processes that die by SIGKILL, and the board in a JetStream log of a real
                  nats-server, which must be installed. Default: threads, memory
  --json          prints the account as one JSON line, and nothing else on stdout
  --help, -h      prints this

Environment
  FRACTAL_TREE_MAX_WORKERS       workers that the board takes; the demo needs 5 (default 10000)
  FRACTAL_TREE_CLAIM_TIMEOUT_MS  how long a claim waits for the board's answer (default 5000)
  FRACTAL_TREE_PUSH_TIMEOUT_MS   how long a pushed task waits for room at its worker (default 10000)

Exit codes: 0 every task was completed once and the digests are the same, 1 not so, 2 bad arguments.`;

const OPTIONS = { ...OUTPUT_OPTIONS, dir: TEXT, processes: FLAG };

/** Resolves to the exit code. @throws UsageError, Error */
export async function tasksDemo(args: readonly string[]): Promise<number> {
  const flags = parseOptions(args, OPTIONS, USAGE);
  if (flags.help === true) return showHelp(HELP);
  const [folder, limits] = [folderOf(flags.dir, USAGE), boardLimits(USAGE)];
  const on = flags.processes === true ? onProcesses : onThreads;
  return narrate(flags, toText, (story, signal) =>
    on(folder, (ground) => playTasks(ground, { folder, limits, story, signal })),
  );
}

function toText(result: TasksResult): string {
  return `
  tasks       ${formatCount(result.tasks)}: ${formatCount(result.completed)} completed, ${result.lost} lost, ${result.doubled} doubled
  attempts    ${result.interrupted} interrupted by ${result.killed} kills, ${result.failed} failed
  digest      ${result.digest}
  plain       ${result.plainDigest}
  time        ${formatSeconds(result.totalMs)}
  result      ${result.ok ? "ok" : "NOT ok"}`;
}
