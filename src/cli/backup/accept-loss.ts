/** `fractal-tree accept-loss`: lets an application start again without the data of its lost JetStream streams. */
import { beginEmptyLog } from "../../log/backup/empty-log.js";
import { beginOperation } from "../../log/backup/progress.js";
import { assertPath } from "../../tree/protocol/path.js";
import { CONNECTION_HELP, CONNECTION_OPTIONS, openTransport } from "../connection.js";
import { OUTPUT_OPTIONS, parseArguments, showHelp, TEXT, UsageError } from "../usage.js";
import { STREAM_HELP, STREAM_OPTIONS, targetLogs } from "./jet-stream-target.js";
import { EXIT_CODES, runOperation } from "./shared.js";

const USAGE = "usage: fractal-tree accept-loss LOG… --tree NAME [options]";

const HELP = `${USAGE}

An application on JetStream does not start while one of its streams is lost, and its error names the logs. This command
creates those logs empty, so that the application starts without their data. A log that has records is left as it is.
To get the data back, restore a backup instead. See "A lost stream" in docs/reference/nats.md.

${STREAM_HELP}
  --timeout-ms N                               default: 600000
  --json                                       prints the result as one line of JSON

${CONNECTION_HELP}

${EXIT_CODES}`;

const OPTIONS = { ...CONNECTION_OPTIONS, ...OUTPUT_OPTIONS, ...STREAM_OPTIONS, "timeout-ms": TEXT };

/** Resolves to the exit code. @throws UsageError, Error */
export async function acceptLoss(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: Infinity });
  if (flags.help === true) return showHelp(HELP);
  if (words.length === 0) throw new UsageError("the names of the lost logs are missing", USAGE);
  return runOperation(flags, USAGE, async ({ timeoutMs, signal }) => {
    for (const name of words) assertPath("LOG", name);
    using operation = beginOperation("the creation of the empty logs", { timeoutMs, signal }, []);
    await using transport = await openTransport(flags, USAGE);
    const log = targetLogs(transport, flags, USAGE);
    const emptied: string[] = [];
    const kept: string[] = [];
    for (const name of new Set(words)) {
      if (await beginEmptyLog(log, name, operation)) emptied.push(name);
      else kept.push(name);
    }
    const lines = [
      ...emptied.map((name) => `The log ${name} now starts empty.`),
      ...kept.map((name) => `The log ${name} has records, and was left as it is.`),
    ];
    console.log(flags.json === true ? JSON.stringify({ ok: true, emptied, kept }) : lines.join("\n"));
    return 0;
  });
}
