/** How a handler locks, reads and writes files, by its group's `workspace` and `fileAccess`. */
import { mkdir, readFile } from "node:fs/promises";
import { dirname, isAbsolute, relative, resolve, sep } from "node:path";
import { InvalidOptionError, WrongStateError } from "../../../errors.js";
import { known, oneOf, record } from "../../../option-checks.js";
import { text } from "../../client/request-checks.js";
import type { AttemptPort } from "../attempt-port.js";
import type { Grants } from "../grants.js";
import type { FileLock, RunningWorkstream } from "../running-workstream.js";
import { followLinks, writeAtomically } from "./file-tree.js";
import { OWN_FOLDER } from "./target.js";

const PATH_LENGTH_MAX = 1_024;

export class FileAccess {
  readonly #port: AttemptPort;
  readonly #grants: Grants;
  readonly #folder: string | null;

  constructor(port: AttemptPort, grants: Grants, folder: string | null) {
    this.#port = port;
    this.#grants = grants;
    this.#folder = folder;
  }

  get folder(): string {
    if (this.#folder !== null) return this.#folder;
    throw new WrongStateError(`workstream ${this.#port.id} has no workspace; open its group with a target directory`);
  }

  readonly lockFile: RunningWorkstream["lockFile"] = async (path, options = {}) => {
    known("options", record("options", options), ["mode", "timeoutMs", "signal"]);
    const { mode = "write", ...wait } = options;
    if (oneOf("mode", mode, ["read", "write"]) === "write") this.#refuseReadOnly(path);
    const file = resolve(this.#port.settings.target ?? "", text("path", path));
    if (file.length > PATH_LENGTH_MAX)
      throw new InvalidOptionError("path", file, `at most ${PATH_LENGTH_MAX} characters long`);
    return this.#grants.demand({ file: followLinks(file), mode }, wait);
  };

  readonly readFile: RunningWorkstream["readFile"] = async (path) => {
    const file = this.#inside(path, [OWN_FOLDER]);
    await using _ = await this.#lockIfShared(file, "read");
    return await readFile(file, "utf8");
  };

  readonly writeFile: RunningWorkstream["writeFile"] = async (path, data) => {
    this.#refuseReadOnly(path);
    if (typeof data !== "string" && !ArrayBuffer.isView(data))
      throw new InvalidOptionError("data", data, "a text or bytes");
    const { workspace, ignore } = this.#port.settings;
    // What is ignored would be lost without a word.
    const file = this.#inside(path, workspace === "isolated" ? [...ignore, OWN_FOLDER] : [OWN_FOLDER]);
    await using _ = await this.#lockIfShared(file, "write");
    this.#port.throwIfAborted();
    await mkdir(dirname(file), { recursive: true });
    await writeAtomically(file, data);
  };

  /** A link may lead out of the workspace, too. */
  #inside(path: string, barred: readonly string[]): string {
    const file = resolve(this.folder, text("path", path));
    const inner = relative(followLinks(this.folder), followLinks(file));
    if (!isAbsolute(inner) && inner.split(sep).every((name) => !["", "..", ...barred].includes(name))) return file;
    throw new InvalidOptionError("path", path, `that of a file in the workspace, outside ${barred.join(", ")}`);
  }

  async #lockIfShared(file: string, mode: "read" | "write"): Promise<FileLock | null> {
    const { workspace, fileAccess } = this.#port.settings;
    return workspace === "shared" && fileAccess === "exclusive_write" ? this.lockFile(file, { mode }) : null;
  }

  #refuseReadOnly(path: string): void {
    if (this.#port.settings.fileAccess === "read_only") throw readOnlyError(path);
  }
}

/** No retry would do better. */
export function readOnlyError(path: string): Error {
  return Object.assign(new WrongStateError(`${path} may not be changed: the group's fileAccess is read_only`), {
    isFinal: true,
  });
}
