/** Where a child's program is. */
import { fileURLToPath, pathToFileURL } from "node:url";
import { isAbsolute } from "node:path";
import { InvalidOptionError } from "../base/errors.js";

const RULE = 'a file URL such as new URL("./child.js", import.meta.url), or an absolute path';

/** The program as a URL. @throws InvalidOptionError */
export function programUrl(option: string, program: URL | string): URL {
  const url = typeof program === "string" && isAbsolute(program) ? pathToFileURL(program) : toUrl(program);
  if (url === null || pathOf(url) === null) throw new InvalidOptionError(option, program, RULE);
  return url;
}

/** URLs of another realm, such as jsdom's, say the same by `href`. */
function toUrl(program: URL | string): URL | null {
  const href: unknown = typeof program === "string" ? program : program?.href;
  return typeof href === "string" && URL.canParse(href) ? new URL(href) : null;
}

/** The file's path; null where there is none, as for another protocol, or for a file on another host. */
function pathOf(url: URL): string | null {
  try {
    const path = fileURLToPath(url);
    return path === "/" ? null : path;
  } catch {
    return null;
  }
}
