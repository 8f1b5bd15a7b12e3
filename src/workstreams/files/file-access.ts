/** How a handler locks, reads and writes files, by its group's `workspace` and `fileAccess`. */
import { mkdir, readFile } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { OWN_FOLDER } from "../../../machines/workstreams/requests.js";
import { SerialQueue } from "../../base/async/serial-queue.js";
import { InvalidOptionError, WrongStateError } from "../../base/errors.js";
import { known, oneOf, record } from "../../base/option-checks.js";
import { text } from "../../coordination/client/request-checks.js";
import type { AttemptPort } from "../attempt-port.js";
import type { Grants } from "../grants.js";
import type { Until } from "../line.js";
import type { FileLock, RunningWorkstream } from "../running-workstream.js";
import type { WorkstreamWaitOptions } from "../waiting.js";
import { followLinks, pathWithin, writeAtomically } from "./file-system.js";

const PATH_LENGTH_MAX = 1_024;

/** An attempt's own copy of the target. */
interface Isolated {
  readonly folder: string;
  ignores(path: string): Promise<boolean>;
}

export class FileAccess {
  readonly #port: AttemptPort;
  readonly #grants: Grants;
  /** Writes to one file take effect in the order of the calls. */
  readonly #writes = new SerialQueue();
  readonly #folder: string | null;
  readonly #workspace: Isolated | null;

  constructor(port: AttemptPort, grants: Grants, workspace: Isolated | null) {
    this.#port = port;
    this.#grants = grants;
    this.#workspace = workspace;
    this.#folder = workspace?.folder ?? port.settings.target;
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

  readonly readFile = (path: string, wait?: WorkstreamWaitOptions): Promise<string> =>
    this.#port.within(wait, async (until) => {
      const { file } = this.#inside(path);
      await using _ = await this.#lockIfShared(file, "read", until);
      return await readFile(file, "utf8");
    });

  readonly writeFile: RunningWorkstream["writeFile"] = (path, data, wait) =>
    this.#port.within(wait, async (until) => {
      this.#refuseReadOnly(path);
      if (typeof data !== "string" && !ArrayBuffer.isView(data))
        throw new InvalidOptionError("data", data, "a string or bytes");
      const { file, inner } = this.#inside(path);
      await using _ = await this.#lockIfShared(file, "write", until);
      await this.#writes.run(async () => {
        if ((await this.#workspace?.ignores(inner)) === true)
          throw new InvalidOptionError(
            "path",
            path,
            "a path that the group does not ignore, or it would not be merged",
          );
        this.#port.throwIfAborted();
        until?.throwIfAborted();
        await mkdir(dirname(file), { recursive: true });
        await writeAtomically(file, data);
      }, inner);
    });

  /** A link may lead out of the workspace, too. */
  #inside(path: string): { readonly file: string; readonly inner: string } {
    const file = resolve(this.folder, text("path", path));
    const inner = pathWithin(followLinks(this.folder), followLinks(file));
    if (inner !== null && inner !== "" && !inner.split("/").includes(OWN_FOLDER)) return { file, inner };
    throw new InvalidOptionError("path", path, `that of a file in the workspace, outside ${OWN_FOLDER}`);
  }

  async #lockIfShared(file: string, mode: "read" | "write", signal: Until): Promise<FileLock | null> {
    const { workspace, fileAccess } = this.#port.settings;
    const isLocked = workspace === "shared" && fileAccess === "exclusive_write";
    return isLocked ? this.lockFile(file, { mode, ...(signal !== undefined && { signal }) }) : null;
  }

  #refuseReadOnly(path: string): void {
    if (this.#port.settings.fileAccess === "read_only") throw readOnlyError(path);
  }
}

export function readOnlyError(path: string): Error {
  return finalError(`${path} may not be changed: the group's fileAccess is read_only`);
}

/** Fails a stream without a retry. */
export function finalError(message: string): Error {
  return Object.assign(new WrongStateError(message), { isFinal: true });
}
