/** Reads text as editors and shells save it, and quotes it in error messages. */
import { redactSecrets } from "./secrets.js";

const UTF8 = "utf-8";
const BYTE_ORDER_MARKS = /^\uFEFF+/;
const QUOTE_LENGTH_MAX = 80;

/** Characters that a terminal hides, or shows as an ordinary space. */
const INVISIBLE = /(?! )[\p{Cc}\p{Cf}\p{Z}]/gu;

/**
 * Returns the text of a file or message without a byte order mark, and with `\n` as its only line end.
 *
 * Bytes may be UTF-8, or UTF-16 in either byte order, with or without a mark. This never throws: bytes that are invalid
 * in the detected encoding become U+FFFD, which `encodingProblem` reports.
 */
export function decodeText(input: Uint8Array | string): string {
  const text = typeof input === "string" ? input : new TextDecoder(encodingOf(input)).decode(input);
  return text.replace(BYTE_ORDER_MARKS, "").replaceAll(/\r\n?/g, "\n");
}

/** Without a mark, UTF-16 is recognized by its first two characters being Latin, as in every format that is read here. */
function encodingOf([first, second, third, fourth]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  if (first === 0xfe && second === 0xff) return "utf-16be";
  if (first !== 0 && second === 0 && (fourth ?? 0) === 0) return "utf-16le";
  return first === 0 && second !== 0 && (third ?? 0) === 0 ? "utf-16be" : UTF8;
}

/** Explains why the result of `decodeText` looks wrongly decoded, without quoting it. Undefined if it looks right. */
export function encodingProblem(text: string): string | undefined {
  if (text.includes("\0"))
    return "it contains zero bytes, as UTF-32 or UTF-16 that was read as UTF-8 does; save it as UTF-8";
  const at = text.indexOf("\uFFFD");
  if (at === -1) return undefined;
  return `line ${positionOf(text, at).line} contains bytes that are not valid UTF-8; save it as UTF-8`;
}

/** Returns the line and column, both counted from 1, of an offset in decoded text. */
export function positionOf(text: string, offset: number): { readonly line: number; readonly column: number } {
  const lines = text.slice(0, offset).split("\n");
  return { line: lines.length, column: (lines.at(-1)?.length ?? 0) + 1 };
}

/**
 * Quotes the start of a text for an error message: on one line, in double quotes, with invisible characters escaped.
 * A longer text is cut after `lengthMax` characters, and its length is given. Never pass a secret.
 */
export function quoteInput(text: string, lengthMax = QUOTE_LENGTH_MAX): string {
  const quoted = JSON.stringify(text.slice(0, lengthMax)).replaceAll(INVISIBLE, escaped);
  return text.length <= lengthMax ? quoted : `${quoted}… (${text.length} characters)`;
}

function escaped(character: string): string {
  const hex = (character.codePointAt(0) ?? 0).toString(16);
  return hex.length > 4 ? `\\u{${hex}}` : `\\u${hex.padStart(4, "0")}`;
}

const PADDING = /^[\s\u200B]+|[\s\u200B]+$/g;
const QUOTED = /^(?:"(.*)"|'(.*)'|`(.*)`|“(.*)”|‘(.*)’)$/s;

/** Removes what environment files and copying leave around a value: spaces, line ends, a byte order mark and quotes. */
export function unwrapSetting(text: string): string {
  const trimmed = text.replaceAll(PADDING, "");
  const inner = QUOTED.exec(trimmed)?.slice(1).join("");
  return inner === undefined ? trimmed : unwrapSetting(inner);
}

/** Splits a comma-separated list. Spaces around an entry and empty entries, as after a trailing comma, are dropped. */
export function splitList(text: string): string[] {
  return text
    .split(",")
    .map((entry) => entry.trim())
    .filter((entry) => entry !== "");
}

/** A string, which is skipped; a trailing comma; or a number. */
const JSON_TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"?|,(?=\s*(?:[\]}]|$))(?<=[^\s[{,]\s*,)|-?\d[\d.eE+-]*/g;

export type ParsedJson =
  /** `warnings` name what was read, but not exactly as it was written. */
  | { readonly value: unknown; readonly warnings: readonly string[] }
  /** Why it is not JSON, with the position or a bounded quote. */
  | { readonly problem: string };

/** Parses JSON in any encoding that `decodeText` reads. Trailing commas are allowed. */
export function parseJsonText(input: string | Uint8Array): ParsedJson {
  const text = decodeText(input);
  const problem = encodingProblem(text);
  let rounded: string | undefined;
  const json = text.replaceAll(JSON_TOKENS, (token) => {
    if (/^-?\d{16,}$/.test(token) && !Number.isSafeInteger(Number(token)))
      rounded ??= `${quoteInput(token)} is too large for an exact number; pass it as a string`;
    return token === "," ? " " : token;
  });
  try {
    return { value: JSON.parse(json.trimEnd()), warnings: [problem, rounded].filter((each) => each !== undefined) };
  } catch (error) {
    return { problem: problem ?? causeOf(text, error) };
  }
}

const NOT_JSON: readonly (readonly [outsideStrings: RegExp, cause: string])[] = [
  [/^```/m, "it contains a Markdown code fence; remove the lines of backticks"],
  [/(?:^|[\s,[{])\/[/*]/, "it contains a comment, which JSON does not allow"],
  [/\b(?:NaN|Infinity)\b/, "it contains NaN or Infinity, which JSON does not allow; use null or a string"],
];

function causeOf(text: string, error: unknown): string {
  if (text.trim() === "") return "it is empty";
  const bare = text.replaceAll(JSON_TOKENS, "");
  const foreign = NOT_JSON.find(([pattern]) => pattern.test(bare));
  if (foreign !== undefined) return foreign[1];
  const [, what, offset] = /^(.*?)(?: in JSON)? at position (\d+)/.exec((error as Error).message) ?? [];
  if (offset === undefined) return `it is incomplete, or has unquoted text: ${quoteInput(redactSecrets(text))}`;
  const { line, column } = positionOf(text, Number(offset));
  return `line ${line}, column ${column}: ${what}, at ${quoteInput(redactSecrets(text.slice(Number(offset))), 20)}`;
}
