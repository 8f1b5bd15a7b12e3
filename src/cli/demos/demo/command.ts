/** `fractal-tree demo`: its arguments, its output and its exit code. */
import { folderOf } from "../folder.js";
import { runInterruptibly } from "../../interruption.js";
import { FLAG, OUTPUT_OPTIONS, parseOptions, showHelp, TEXT } from "../../usage.js";
import { play, type PlayResult } from "./play.js";
import { Progress } from "./progress.js";
import { isOk, toJson, toText } from "./summary.js";

const USAGE = "usage: fractal-tree demo [--dir <folder>] [--processes] [--stay] [--json] [--help]";

const HELP = `${USAGE}

A three-level tree digests (SHA-256) every file under a folder by commands to its leaves. On the way one mid-level node is
killed and a moment later started again; its leaves survive and attach again. The result is compared with a plain
single-process digest of the same folder.

Options
  --dir <folder>  the folder; default: node_modules in this folder, or else that of fractal-tree itself
  --processes     every node as an operating-system process over a real nats-server, which must be installed;
                  the killed node dies by SIGKILL. Default: one process, memory
  --stay          keeps the tree and its dashboard, with actions allowed, until it is interrupted
  --json          prints the summary as one JSON line, and nothing else on stdout
  --help, -h      prints this

Exit codes: 0 the results are the same, 1 they differ or the demo failed, 2 bad arguments.`;

const OPTIONS = { ...OUTPUT_OPTIONS, dir: TEXT, processes: FLAG, stay: FLAG };

/** Resolves to the exit code. @throws UsageError, Error */
export async function demo(args: readonly string[]): Promise<number> {
  const { dir, processes = false, stay = false, json = false, help = false } = parseOptions(args, OPTIONS, USAGE);
  if (help) return showHelp(HELP);
  const folder = folderOf(dir, USAGE);
  const progress = new Progress(process.stderr);
  const onResult = (result: PlayResult): void => console.log(json ? toJson(result) : toText(result));
  return runInterruptibly(async (signal) => {
    const result = await play({ folder, processes, stay, onResult, progress, signal }).finally(() => progress.clear());
    return isOk(result) ? 0 : 1;
  });
}
