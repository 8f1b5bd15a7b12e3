/** Reads the path of a data folder as people type it. A wrong path is dangerous, because it starts an empty log. */
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, join } from "node:path";
import { InvalidOptionError } from "../base/errors.js";
import { redactSecrets } from "../base/secrets.js";
import { quoteInput, unwrapSetting } from "../base/text-input.js";

/** What the name of a new folder is unlikely to have on purpose. */
const MISTAKES: readonly (readonly [pattern: RegExp, cause: string])[] = [
  [/[\p{Cc}\uFEFF\u200B]/u, "a line end or another invisible character"],
  [/^["'`“”‘’]|["'`“”‘’]$/, "a quote without its partner"],
  [/\s#/, "a comment"],
  [/\$[{(A-Za-z_]|^%\w+%$/, "a variable that was not expanded"],
  [/^(?:undefined|null)$/, "the value of an unset variable"],
  [/\?\w+=/, "parameters, which a folder does not take"],
  [/^(?:file|postgres(?:ql)?):/i, "the start of another storage"],
  [/[,;]$/, "a separator at its end"],
];

/**
 * Returns the path without the spaces, line ends and quotes around it, and with `~` as the home folder. Earlier releases
 * took the path as `literal`, so that folder is chosen if it has the data, or if only it exists.
 *
 * @throws InvalidOptionError if both folders have data, or if a folder that does not exist has a mistake in its name
 */
export function folderPathOf(option: string, typed: string, literal: string = typed): string {
  const meant = unwrapSetting(typed).replace(/^~(?=$|[/\\])/, () => homedir());
  const reject = (problem: string): Error =>
    new InvalidOptionError(option, redactSecrets(typed), "the path of one folder", redactSecrets(problem));
  if (literal !== meant && hasData(literal)) {
    if (meant === "" || !hasData(meant)) return literal;
    throw reject(`but both ${quotePath(literal)} and ${quotePath(meant)} hold data; move the wrong one away`);
  }
  if (meant === "") throw reject("got an empty path");
  if (existsSync(literal) && !existsSync(meant)) return literal;
  const cause = mistakeIn(meant);
  if (cause === undefined) return meant;
  throw reject(`but ${quotePath(meant)} has ${cause}; correct it, or create the folder if that is its name`);
}

function hasData(dir: string): boolean {
  return existsSync(join(dir, "wal"));
}

function mistakeIn(path: string): string | undefined {
  for (let rest = path; rest !== dirname(rest) && !existsSync(rest); rest = dirname(rest)) {
    const name = basename(rest);
    const mistake = MISTAKES.find(([pattern]) => pattern.test(name));
    if (mistake !== undefined) return mistake[1];
  }
  return undefined;
}

function quotePath(path: string): string {
  return quoteInput(path, 1_000);
}
