/** `fractal-tree explain` */
import { KINDS } from "../../observe/explanations.js";
import { parseArguments, UsageError } from "../usage.js";
import { printLines, toJson } from "./text.js";
import { printHelp, visit, VISIT_OPTIONS } from "./visit.js";

const USAGE = `usage: fractal-tree explain ${KINDS.join("|")} ID [--json]`;
const HELP =
  "Explains the state of a node, task, lock, barrier, election, workstream group or workflow run, and what it waits for.\n";

export async function explain(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, VISIT_OPTIONS, { usage: USAGE, wordsMax: 2 });
  if (flags.help === true) return printHelp(USAGE, HELP);
  const [word = "", id] = words;
  const kind = KINDS.find((each) => each === word);
  if (kind === undefined) throw new UsageError(`the kind must be one of ${KINDS.join(", ")}, got '${word}'`, USAGE);
  if (id === undefined) throw new UsageError("ID is missing", USAGE);
  return visit({ flags, usage: USAGE, path: kind === "node" ? id : undefined }, async (here) => {
    const explanation = await here.observer.read("explain", { kind, id }, { payloads: true });
    printLines(flags.json === true ? [toJson({ kind, id, ...explanation })] : explanation.lines);
  });
}
