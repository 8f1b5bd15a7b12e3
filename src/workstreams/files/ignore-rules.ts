/** Decides which paths are neither copied into a workspace nor merged. */
import { readFile } from "node:fs/promises";
import { basename, join } from "node:path";
import ignore, { type Ignore } from "ignore";
import { foldersAbove } from "../../../machines/workstreams/file-changes.js";
import { type GroupSettings, OWN_FOLDER } from "../../../machines/workstreams/requests.js";
import { decodeText } from "../../base/text-input.js";
import { native, statsOf } from "./file-system.js";

const MATCHING = { ignorecase: false, allowRelativePaths: true };

export function isPattern(entry: string): boolean {
  return /[/*]/.test(entry);
}

/** Reads each `.gitignore` of the target once, so that the rules stay the same for a whole attempt. */
export class IgnoreRules {
  readonly #target: string;
  readonly #names: ReadonlySet<string>;
  readonly #patterns: Ignore | null;
  readonly #gitignore: Ignore | null;
  readonly #entered = new Map<string, Promise<void>>();

  constructor(target: string, settings: Pick<GroupSettings, "ignore" | "gitignore">) {
    // Git would match nothing with a leading ./, which is never what a caller means.
    const patterns = settings.ignore.filter(isPattern).map((pattern) => pattern.replace(/^(!?)\.\//, "$1/"));
    this.#target = target;
    this.#names = new Set([OWN_FOLDER, ...settings.ignore.filter((entry) => !isPattern(entry))]);
    this.#patterns = patterns.length === 0 ? null : ignore(MATCHING).add(patterns);
    this.#gitignore = settings.gitignore === true ? ignore(MATCHING) : null;
  }

  /** Call it before `matches` for each folder above the path, outermost first. `prefix` is empty or ends in `/`. */
  async enter(prefix: string): Promise<void> {
    if (this.#gitignore === null) return;
    if (!this.#entered.has(prefix)) this.#entered.set(prefix, this.#read(prefix));
    await this.#entered.get(prefix);
  }

  /** Whether an entry of a folder that is not ignored is itself ignored. */
  matches(path: string, { isFolder }: { readonly isFolder: boolean }): boolean {
    const marked = isFolder ? `${path}/` : path;
    return this.#names.has(basename(path)) || [this.#patterns, this.#gitignore].some((rules) => rules?.ignores(marked));
  }

  /** Whether a path or any folder above it is ignored. */
  async covers(path: string, kind: { readonly isFolder: boolean }): Promise<boolean> {
    await this.enter("");
    for (const folder of foldersAbove(path)) {
      if (this.matches(folder, { isFolder: true })) return true;
      await this.enter(`${folder}/`);
    }
    return this.matches(path, kind);
  }

  async #read(prefix: string): Promise<void> {
    const file = join(this.#target, prefix, ".gitignore");
    if ((await statsOf(file))?.isFile() !== true) return;
    const lines = decodeText(await readFile(native(file))).split("\n");
    const patterns = lines.filter((line) => line.trim() !== "" && !line.startsWith("#"));
    this.#gitignore?.add(patterns.map((pattern) => (prefix === "" ? pattern : below(prefix, pattern))));
  }
}

/** Rewrites a pattern of a nested `.gitignore` as one of the top folder. */
function below(prefix: string, pattern: string): string {
  const negation = pattern.startsWith("!") ? "!" : "";
  const body = pattern.slice(negation.length);
  const isAnchored = body.trimEnd().slice(0, -1).includes("/");
  return `${negation}/${prefix.replaceAll(/[*?[\\]/g, "\\$&")}${isAnchored ? body.replace(/^\//, "") : `**/${body}`}`;
}
