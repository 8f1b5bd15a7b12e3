/** Reads a storage as people type it, for `startApp` and the command line. No error shows a password. */
import { fileURLToPath } from "node:url";
import { InvalidOptionError } from "../../base/errors.js";
import { folderPathOf } from "../../log/folder-path.js";
import { quoteInput, unwrapSetting } from "../../base/text-input.js";

export type NamedStorage =
  | { readonly kind: "memory" }
  | { readonly kind: "folder"; readonly dir: string }
  | { readonly kind: "postgres"; readonly connectionString: string }
  | { readonly kind: "jetstream" };

const IS_WINDOWS = process.platform === "win32";

const POSTGRES_URL = /^postgres(ql)?:\/\//i;
const FOLDER = /^file:(?:\/\/)?(.*)$/is;
const NETWORK_SHARE = /^file:\/\/\w[\w.$-]*\/[^/]/i;
const SLASH_BEFORE_DRIVE = /^\/(?=[a-z]:)/i;
const QUOTE = /^\\?["'`“”‘’]|["'`“”‘’]$/;

/** Why a string is no storage. */
const WRONG_FORMS: readonly (readonly [pattern: RegExp, cause: string])[] = [
  [/^$/, "it is empty"],
  [/^(?:export\s+)?[A-Z][A-Z\d_]*\s*[=:]\s*["'a-z]/, "it begins with the name of a variable; give only the value"],
  [/^\$|^%\w+%$/, "it is a variable that was not expanded"],
  [/^psql\s/, "it is a psql command; give only its URL"],
  [QUOTE, "it has a quote without its partner, or an escaped one; remove the quotes"],
  [/^jdbc:|^postgres(?:ql)?\+\w+:/i, "it names a driver; begin it with postgres://"],
  [/^(?:host|server|dbname|user|port)\s*=/i, "it is a list of keywords; write it as a URL"],
  [/^(?:[.~]*|[a-z]:)[/\\]/i, 'it is a path; put "file:" before it'],
];

/** What `pg` would take for a part of the database's name or of the last parameter. */
const WRONG_ENDS: readonly (readonly [pattern: RegExp, cause: string])[] = [
  [/[\r\n]\s*(?:#|(?:export\s+)?[A-Z][A-Z\d_]*=|postgres(?:ql)?:\/\/)/, "it has more than one line"],
  [/\s#[^@]*$/, "it ends with a comment; remove that"],
  [/^[^"]*"[,;]?$|^[^']*'[,;]?$/, "it ends with a quote without its partner; remove the quote"],
];

/** `rule` lists the storages that the caller takes. @throws InvalidOptionError */
export function parseStorage(option: string, typed: string, rule: string): NamedStorage {
  const text = unwrapSetting(typed);
  if (text === "memory" || text === "jetstream") return { kind: text };
  if (FOLDER.test(text)) return { kind: "folder", dir: folderOf(option, text, typed) };
  return { kind: "postgres", connectionString: parsePostgresUrl(option, text, rule) };
}

/** @throws InvalidOptionError */
export function parsePostgresUrl(option: string, typed: string, rule: string): string {
  const text = unwrapSetting(typed);
  const isUrl = POSTGRES_URL.test(text);
  const cause = (isUrl ? WRONG_ENDS : WRONG_FORMS).find(([pattern]) => pattern.test(text))?.[1];
  if (isUrl && cause === undefined) return text;
  const start = schemeOrWord(text);
  throw new InvalidOptionError(option, start, rule, cause === undefined ? `got ${quoteInput(start)}` : `but ${cause}`);
}

/** A misspelt URL or a `key=value` string may contain a password, so only its scheme or a short word is shown. */
export function schemeOrWord(text: string): string {
  if (/^[A-Za-z]{0,12}$/.test(text)) return text;
  return `${/^[\w+.-]{1,20}:\/\//.exec(text)?.[0] ?? ""}…`;
}

function folderOf(option: string, text: string, typed: string): string {
  const literal = typed.startsWith("file:") ? pathIn(option, typed, IS_WINDOWS) : undefined;
  return folderPathOf(option, pathOfFileUrl(option, text), literal);
}

/** Returns the path of a file URL, or the plain path that follows `file:`. @throws InvalidOptionError */
export function pathOfFileUrl(option: string, text: string, isWindows: boolean = IS_WINDOWS): string {
  const url = text.replace(/^file:\/\/localhost\//i, "file:///");
  if (isWindows && NETWORK_SHARE.test(url)) return decodeUrl(option, url, isWindows);
  const path = pathIn(option, url, isWindows);
  return isWindows ? path.replace(SLASH_BEFORE_DRIVE, "") : path;
}

function pathIn(option: string, text: string, isWindows: boolean): string {
  if (/^file:\/\/\/.*%[\da-f]{2}/i.test(text)) return decodeUrl(option, text, isWindows);
  return FOLDER.exec(text)?.[1] ?? "";
}

function decodeUrl(option: string, text: string, isWindows: boolean): string {
  try {
    return fileURLToPath(text, { windows: isWindows });
  } catch {
    const problem = 'but its percent-encoding is not that of a path; write "file:" and the plain path';
    throw new InvalidOptionError(option, schemeOrWord(text), "a file URL", problem);
  }
}
