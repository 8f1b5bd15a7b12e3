/** Parses the JSON that users pass to a command, as an argument or on stdin. */
import { buffer } from "node:stream/consumers";
import { parseJsonText } from "../base/text-input.js";
import { UsageError } from "./usage.js";

/** Reads stdin if `input` is `-`. @throws UsageError */
export async function readJsonInput(input: string, usage: string): Promise<unknown> {
  return parseJsonInput(input === "-" ? await buffer(process.stdin) : input, usage);
}

/** Warns on stderr of a value that changes by being read. @throws UsageError */
export function parseJsonInput(input: string | Uint8Array, usage: string): unknown {
  const parsed = parseJsonText(input);
  if ("problem" in parsed)
    throw new UsageError(`INPUT must be JSON, such as '{"sku":"A1"}' or '"text"': ${parsed.problem}`, usage);
  for (const warning of parsed.warnings) console.error(`fractal-tree: warning: INPUT: ${warning}`);
  return parsed.value;
}
