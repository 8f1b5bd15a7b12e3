/** `fractal-tree call`: one call to any node. */
import type { ServedOperation } from "../../index.js";
import { isOfApplication } from "../../operations/observe/words.js";
import { shapeOf } from "../../operations/observe/schemas.js";
import { readJsonInput } from "../json-input.js";
import { printWithSecrets } from "../output.js";
import { FLAG, parseArguments, TEXT, UsageError } from "../usage.js";
import { atNodeOrAlias } from "./aliases.js";
import { printLines, toJson } from "./text.js";
import { printHelp, visit, type Visit, VISIT_OPTIONS } from "./visit.js";

const USAGE = "usage: fractal-tree call PATH [OPERATION [INPUT]] [--idempotent] [--key KEY] [--json]";
const HELP = `Calls a node or a pool, and prints the result. Without an operation it lists what is served there.
INPUT is JSON, or - to read that from stdin. Progress goes to stderr. In the result, bigints are strings and bytes are
base64. PATH may be a singleton's alias, such as shop.feed.

  --idempotent         it may be sent again when it is lost
  --key KEY            by which a pool chooses its member`;
const OPTIONS = { ...VISIT_OPTIONS, idempotent: FLAG, key: TEXT } as const;

export async function call(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 3 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const [path, name, given] = words;
  const { idempotent = false, key, json = false } = flags;
  if (path === undefined) throw new UsageError("PATH is missing", USAGE);
  if (name === undefined) return visit({ flags, usage: USAGE, path }, (here) => printServed(here, { json }));
  const input = given === undefined ? undefined : await readJsonInput(given, USAGE);
  return visit({ flags, usage: USAGE, path }, async (here) => {
    const options = { ...here.within, idempotent, onProgress, ...(key !== undefined && { key }) };
    const answer = await atNodeOrAlias(here, (real) => here.client.call(real, name, input, options));
    printWithSecrets(toJson(answer, json ? 0 : 2));
  });
}

function onProgress(progress: unknown): void {
  console.error(toJson({ progress }));
}

async function printServed(here: Visit, { json }: { readonly json: boolean }): Promise<void> {
  const served = await atNodeOrAlias(here, (path) =>
    here.client.call<readonly ServedOperation[]>(path, "ft.describe", undefined, here.within),
  );
  if (json) console.log(toJson(served));
  else
    printLines(
      served
        .filter(({ command }) => isOfApplication(command))
        .map(({ command, input }) => (input === null ? command : `${command}  ${shapeOf(input)}`)),
    );
}
