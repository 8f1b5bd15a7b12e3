/**
 * Hides secrets in all that the command writes to stdout and stderr, so that no subcommand has to remember it.
 *
 * JSON is filtered string by string, because a pattern that ran over a closing quote would make it invalid. Data that
 * scripts pass on stays exact: ids, results, and the events of dead letters.
 */
import { isUnmistakableSecretName, redactSecrets } from "../base/secrets.js";
import { toJson } from "./terminal/text.js";

const ID_FIELD = /^"(?:id|runId|stepId|file)"$/;
/** The beginning of a payload that stays exact. It cannot occur inside a string, where quotes are escaped. */
const EXACT_PAYLOAD = /(?<=[{,])"(?:output|result|event)":(?=\{"kind":"shown")/g;
const STRING_OR_BRACE = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}]/g;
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

/** Prints data that the user has asked for, as it is. */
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
  if (isJson(output)) return hideAroundPayloads(output);
  const parts = output.split(CONTROL_SEQUENCE);
  return parts.map((part, index) => (index % 2 === 0 ? hideInLines(part) : part)).join("");
}

function hideInLines(lines: string): string {
  let hidden = "";
  let start = 0;
  for (const { 0: tail, index } of lines.matchAll(JSON_TAIL)) {
    if (!isJson(tail)) continue;
    hidden += redactSecrets(lines.slice(start, index)) + hideInJson(tail);
    start = index + tail.length;
  }
  return hidden + redactSecrets(lines.slice(start));
}

function hideAroundPayloads(json: string): string {
  let hidden = "";
  let start = 0;
  for (const { index } of json.matchAll(EXACT_PAYLOAD)) {
    if (index < start) continue;
    const end = endOfObject(json, index);
    hidden += hideInJson(json.slice(start, index)) + json.slice(index, end);
    start = end;
  }
  return hidden + hideInJson(json.slice(start));
}

/** Returns the offset behind the first object that begins after `from`. */
function endOfObject(json: string, from: number): number {
  let depth = 0;
  for (const { 0: token, index } of json.slice(from).matchAll(STRING_OR_BRACE)) {
    if (token === "{") depth += 1;
    if (token !== "}") continue;
    depth -= 1;
    if (depth === 0) return from + index + 1;
  }
  return from;
}

function hideInJson(json: string): string {
  return json.replaceAll(JSON_STRING, (_, name: string | undefined, colon: string, value: string) => {
    if (name === undefined) return hideInString(value);
    if (ID_FIELD.test(name)) return name + colon + value;
    const isSecret = isUnmistakableSecretName(name.slice(1, -1)) && value !== '""';
    return hideInString(name) + colon + (isSecret ? '"***"' : hideInString(value));
  });
}

function hideInString(literal: string): string {
  const text = JSON.parse(literal) as string;
  const hidden = redactSecrets(text);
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
