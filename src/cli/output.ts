/**
 * Hides secrets in all that the command writes to stdout and stderr, so that no subcommand has to remember it.
 *
 * JSON is filtered string by string, because a pattern that ran over a closing quote would make it invalid.
 */
import { withoutSecrets } from "../base/logging/safe-text.js";
import { toJson } from "./terminal/text.js";

/** Narrower than the log's rule: in users' data, a field such as `nextPageToken` is no credential. */
const SECRET_FIELD =
  /(?:password|passwd|secret|authorization|(?:api|access|private|secret)[_-]?key|(?:access|refresh|auth)[_-]?token)"$/i;
/** A string, with the name of its field if it has one. */
const JSON_STRING = /(?:("[^"\\]*(?:\\.[^"\\]*)*")(: ?))?("[^"\\]*(?:\\.[^"\\]*)*")/g;
/** What may be JSON at the end of a line, as in `context: {…}`. */
const JSON_TAIL = /(?<=^| )[{[].*$/gm;
/** The sequences with which `top` draws. A pattern must not run over one. */
// oxlint-disable-next-line no-control-regex -- they begin with Escape
const CONTROL_SEQUENCE = /(\u001B\[[\d;?]*[a-zA-Z])/;

let showsSecrets = false;

/** Filters each text that is written from now on. A secret is found only if one write contains all of it. */
export function hideSecretsIn(stream: NodeJS.WriteStream): void {
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean;
  stream.write = (chunk: unknown, ...rest: unknown[]): boolean =>
    write(typeof chunk === "string" && !showsSecrets ? hideSecrets(chunk) : chunk, ...rest);
}

/** Prints a line as it is, for a user who has asked to see its secrets. */
export function printWithSecrets(text: string): void {
  showsSecrets = true;
  try {
    console.log(text);
  } finally {
    showsSecrets = false;
  }
}

/** Returns the output with `***` in place of each secret. */
export function hideSecrets(output: string): string {
  if (isJson(output)) return hideInJson(output);
  const parts = output.split(CONTROL_SEQUENCE);
  return parts.map((part, index) => (index % 2 === 0 ? hideInLines(part) : part)).join("");
}

function hideInLines(lines: string): string {
  let hidden = "";
  let start = 0;
  for (const { 0: tail, index } of lines.matchAll(JSON_TAIL)) {
    if (!isJson(tail)) continue;
    hidden += withoutSecrets(lines.slice(start, index)) + hideInJson(tail);
    start = index + tail.length;
  }
  return hidden + withoutSecrets(lines.slice(start));
}

function hideInJson(json: string): string {
  return json.replaceAll(JSON_STRING, (_, name: string | undefined, colon: string, value: string) => {
    if (name === undefined) return hideInString(value);
    const isSecret = SECRET_FIELD.test(name) && value !== '""';
    return hideInString(name) + colon + (isSecret ? '"***"' : hideInString(value));
  });
}

function hideInString(literal: string): string {
  const text = JSON.parse(literal) as string;
  const hidden = withoutSecrets(text);
  return hidden === text ? literal : toJson(hidden);
}

function isJson(text: string): boolean {
  if (!/^["[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
