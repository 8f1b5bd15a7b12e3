/** Parses the JSON that users pass to a command, as an argument or on stdin. */
import { textOf } from "../mishaps.js";
import { decodeText, encodingProblem, positionOf, quoteInput, redactSecrets } from "../text-input.js";
import { UsageError } from "./usage.js";

/** A string, which is skipped; a trailing comma; or a number. */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"?|(?<=[^\s[{,]\s{0,200}),(?=\s*(?:[\]}]|$))|-?\d[\d.eE+-]*/g;

/** Accepts any encoding that `decodeText` does, and trailing commas. Warns on stderr of a value that changes. @throws UsageError */
export function parseJsonInput(input: string | Uint8Array, usage: string): unknown {
  const text = decodeText(input);
  const problem = encodingProblem(text);
  let rounded: string | undefined;
  const json = text.replaceAll(TOKENS, (token) => {
    if (/^-?\d{16,}$/.test(token) && !Number.isSafeInteger(Number(token))) rounded ??= token;
    return token === "," ? " " : token;
  });
  try {
    const value: unknown = JSON.parse(json.trimEnd());
    if (problem !== undefined) warn(problem);
    if (rounded !== undefined) warn(`${quoteInput(rounded)} is too large for an exact number; pass it as a string`);
    return value;
  } catch (error) {
    const cause = problem ?? causeOf(text, error);
    throw new UsageError(`INPUT must be JSON, such as '{"sku":"A1"}' or '"text"': ${cause}`, usage);
  }
}

function warn(message: string): void {
  console.error(`fractal-tree: warning: INPUT: ${message}`);
}

function causeOf(text: string, error: unknown): string {
  if (text.trim() === "") return "it is empty";
  const [, what, offset] = /^(.*?)(?: in JSON)? at position (\d+)/.exec(textOf(error)) ?? [];
  if (offset === undefined) return `it is incomplete, or has unquoted text: ${quoteInput(redactSecrets(text))}`;
  const { line, column } = positionOf(text, Number(offset));
  return `line ${line}, column ${column}: ${what}, at ${quoteInput(redactSecrets(text.slice(Number(offset))), 20)}`;
}
