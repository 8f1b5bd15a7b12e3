/** `fractal-tree workflow`: its arguments, its output and its exit code. */
import { randomBytes } from "node:crypto";
import { narrate } from "../agreement/story.js";
import { folderOf } from "../folder.js";
import { formatSeconds } from "../../format.js";
import { packagePath } from "../../package-path.js";
import { OUTPUT_OPTIONS, parseOptions, showHelp, TEXT } from "../../usage.js";
import { play } from "./play.js";

const USAGE = "usage: fractal-tree workflow [--dir FOLDER] [--postgres URL] [--json] [--help]";

const HELP = `${USAGE}

Runs a diamond of steps over real files: one step is retried, one may fail and does. The orchestrator, a process of its own, is killed
by SIGKILL in the middle of a third, and the next one goes on. In the end each completed step's effect must stand once.

Options
  --dir FOLDER    the files, which are only read. Default: those of this package
  --postgres URL  keeps the state there, in a schema that is dropped afterwards; needs the package pg. Default: the tree's store
  --json          prints the result as one JSON line, and nothing else on stdout
  --help, -h      prints this

Exit codes: 0 effects and digest are right, 1 they are not or the demo failed, 2 bad arguments.`;

const OPTIONS = { ...OUTPUT_OPTIONS, dir: TEXT, postgres: TEXT };

/** Resolves to the exit code. @throws UsageError, Error */
export async function workflow(args: readonly string[]): Promise<number> {
  const flags = parseOptions(args, OPTIONS, USAGE);
  if (flags.help === true) return showHelp(HELP);
  const setting = {
    folder: folderOf(flags.dir ?? packagePath("dist/src"), USAGE),
    connectionString: flags.postgres ?? null,
    schema: `demo_${randomBytes(4).toString("hex")}`,
  };
  return narrate(flags, toText, (story, signal) => play({ setting, story, signal }));
}

function toText(result: Awaited<ReturnType<typeof play>>): string {
  const { ok, steps, effects, resumedAfterMs, files, bytes, sha256 } = result;
  const rows = [
    [],
    ["step", "status", "failures", "interrupted", "effects"],
    ...steps.map(({ id, status, failures, interruptions }) => [id, status, failures, interruptions, effects[id] ?? 0]),
    [],
    ["files", `${files}, ${bytes} bytes, SHA-256 ${sha256.slice(0, 16)}…`],
    ["resumed", `${formatSeconds(resumedAfterMs)} after the kill`],
    ["result", ok ? "ok" : "NOT ok"],
  ];
  return rows.map((row) => `  ${row.map((cell) => String(cell).padEnd(13)).join("")}`.trimEnd()).join("\n");
}
