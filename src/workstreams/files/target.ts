/**
 * The directory that a group changes. What the group keeps on disk lies in it, on the same file system:
 *
 *   .workstreams/<group>/format.json             see leftovers.ts
 *   .workstreams/<group>/<stream>-<token>/       the workspace of an attempt
 *   .workstreams/<group>/<stream>-<token>.owner  the process that works in it
 *   .workstreams/<group>/<stream>-<token>.<n>/   a parcel: what it has saved or handed in
 *   .workstreams/<group>/ledger.json             what is merged; it changes together with the target
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import type { FileConflict } from "../../../machines/workstreams/file-changes.js";
import { type Delivery, type GroupSettings, originOf, OWN_FOLDER } from "../../../machines/workstreams/requests.js";
import { sleep } from "../../base/async/sleep.js";
import { InvalidOptionError, RequestRefusedError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import type { Clock } from "../../base/time/clock.js";
import type { HeldLock } from "../../coordination/locks/held-lock.js";
import { locks, type Locks } from "../../coordination/locks/locks.js";
import { type Line, surfaceUnlessOver } from "../line.js";
import { type Commit, Commits, NO_CHANGES, TargetBusyError } from "./commit.js";
import { followLinks, forEachFile, isFolder, makeFolder, readJson, removeAll, removeIfEmpty } from "./file-system.js";
import { IgnoreRules } from "./ignore-rules.js";
import { abandonedHomes, checkFormat, removeDeadWorkspaces, writeFormat } from "./leftovers.js";
import { plan, stage } from "./merge.js";
import { type Parcel, readParcel } from "./parcel.js";

interface TargetPort {
  readonly locks: Locks;
  readonly clock: Clock;
  readonly hasGroup: (group: string) => Promise<boolean>;
  readonly group: string;
  readonly settings: GroupSettings & { readonly target: string };
  /** Ends the wait for the lock. */
  readonly signal: AbortSignal;
}

interface Ledger {
  readonly merged: readonly string[];
  readonly authors: readonly (readonly [path: string, stream: string])[];
}

/** Codes of the file system, and reasons of the lock service, that may pass by themselves. */
const TEMPORARY =
  /^(?:E(?:AGAIN|BUSY|DQUOT|INTR|IO|MFILE|NFILE|NOMEM|NOSPC|STALE|TIMEDOUT|TXTBSY)|QUEUE_FULL|TOO_MANY_LOCKS)$/;
/** How long temporary errors are retried, unless the group's `timeoutMs` is less. */
const RETRY_MS = 60_000;

export function targetOf(line: Line, port: Pick<TargetPort, "group" | "settings" | "signal">): Target {
  const { node } = line;
  return new Target({
    ...port,
    locks: locks(node),
    clock: node.clock,
    hasGroup: (id) => line.hasGroup(id, port.signal),
  });
}

export class Target {
  readonly folder: string;
  /** The group's own directory. */
  readonly home: string;
  readonly rules: IgnoreRules;
  readonly #port: TargetPort;
  readonly #own: string;
  readonly #commits: Commits;
  readonly #ledger: string;

  constructor(port: TargetPort) {
    this.#port = port;
    this.folder = followLinks(port.settings.target);
    this.#own = join(this.folder, OWN_FOLDER);
    this.home = join(this.#own, port.group);
    this.rules = new IgnoreRules(this.folder, port.settings);
    this.#commits = new Commits(this.#own, originOf(port.group));
    this.#ledger = `${OWN_FOLDER}/${port.group}/ledger.json`;
  }

  /** Runs a job while no merge of the tree is running or half done. Temporary errors before the job are retried. */
  async locked<Value>(mode: "read" | "write", job: (held: HeldLock) => Promise<Value>): Promise<Value> {
    await using held = await this.#retrying(() => this.#lock(mode));
    return await job(held);
  }

  /** Git would otherwise find the target's repository above a workspace, and `git reset` there would change the target. */
  async makeHome(logProcess: string | undefined): Promise<void> {
    if (await checkFormat(this.home)) return removeDeadWorkspaces(this.home).catch(surfaceUnlessOver);
    // Another tree may remove the empty parent in between.
    await makeFolder(this.home).catch(() => makeFolder(this.home));
    await writeFile(join(this.home, ".git"), "gitdir: (a workspace has no repository)\n");
    // Not `*`: tools that heed ignore files above them would skip every file of a workspace.
    await writeFile(join(this.home, ".gitignore"), "/*\n");
    await writeFormat(this.home, logProcess);
    await this.#removeAbandoned().catch(surfaceUnlessOver);
  }

  parcel(name: string): Promise<Parcel> {
    return readParcel(join(this.home, name));
  }

  /** Those that are not in the target yet. To be asked under the lock. */
  async unmerged(deliveries: readonly Delivery[]): Promise<readonly (Parcel & { readonly stream: string })[]> {
    const { merged } = await this.#readLedger();
    const parcels = [];
    for (const { stream, changes } of deliveries)
      if (!merged.includes(changes)) parcels.push({ ...(await this.parcel(changes)), stream });
    return parcels;
  }

  /** Moves all the files in, or none if there is a conflict. May be repeated. */
  async merge(deliveries: readonly Delivery[]): Promise<readonly FileConflict[]> {
    return deliveries.length === 0 ? [] : this.#retrying(() => this.#mergeOnce(deliveries));
  }

  /** Removes a parcel or a workspace. */
  discard(name: string): Promise<void> {
    return removeAll(join(this.home, name));
  }

  /** Removes all that the group has on disk. */
  tidy(): Promise<void> {
    return this.locked("write", async () => {
      await checkFormat(this.home);
      await this.discard("");
      await this.#removeAbandoned();
      await removeIfEmpty(this.#own);
    });
  }

  async #lock(mode: "read" | "write"): Promise<HeldLock> {
    const held = await this.#port.locks.acquire(`workstreams:${this.folder.slice(-200).toWellFormed()}`, {
      mode,
      signal: this.#port.signal,
    });
    try {
      if (mode === "write") await this.#commits.recover(held.token);
      if (mode === "write" || (await this.#commits.leftovers(held.token)).length === 0) return held;
    } catch (error) {
      await held.release();
      throw error;
    }
    await held.release();
    return this.#lock("write");
  }

  /** Another tree's merge is waited for without a limit of its own: it ends, or comes to count as abandoned. */
  async #retrying<Value>(job: () => Promise<Value>): Promise<Value> {
    const { clock, signal, settings } = this.#port;
    let budgetMs = Math.min(RETRY_MS, settings.timeoutMs);
    for (let failures = 0; ; failures++) {
      const delayMs = exponentialDelayMs(50, 2_000, failures);
      try {
        return await job();
      } catch (error) {
        const isTemporary = TEMPORARY.test(error instanceof RequestRefusedError ? error.reason : codeOf(error));
        if (isTemporary && budgetMs > 0) budgetMs -= delayMs;
        else if (!(error instanceof TargetBusyError)) throw error;
      }
      // At random, so that two trees do not keep colliding.
      await sleep(clock, delayMs * (0.5 + Math.random()), signal);
      signal.throwIfAborted();
    }
  }

  async #mergeOnce(deliveries: readonly Delivery[]): Promise<readonly FileConflict[]> {
    await using held = await this.#lock("write");
    await checkFormat(this.home);
    let conflicts: readonly FileConflict[] = [];
    await this.#commits.make(held.token, async (draft): Promise<Commit> => {
      // The draft is there while the lock is certainly ours: so the next holder will find it (FC2).
      held.signal.throwIfAborted();
      const [parcels, ledger] = [await this.unmerged(deliveries), await this.#readLedger()];
      const lastWins = this.#port.settings.fileAccess === "shared_write";
      const input = { target: this.folder, rules: this.rules, parcels, authors: new Map(ledger.authors), lastWins };
      const planned = await plan(input);
      ({ conflicts } = planned);
      if (conflicts.length > 0) return NO_CHANGES;
      const commit = await stage(draft, planned, input);
      const next: Ledger = {
        merged: [...ledger.merged, ...parcels.map(({ name }) => name)],
        authors: [...planned.authors],
      };
      await writeFile(join(draft, String(commit.steps.length)), JSON.stringify(next));
      return { ...commit, steps: [...commit.steps, { path: this.#ledger, isDeletion: false }] };
    });
    // The merge is done; a parcel that cannot be removed now goes with the group.
    if (conflicts.length === 0) await forEachFile(deliveries, ({ changes }) => this.discard(changes).catch(() => {}));
    return conflicts;
  }

  async #removeAbandoned(): Promise<void> {
    for (const home of await abandonedHomes(this.#own, this.#port)) await this.#commits.trash(home);
  }

  async #readLedger(): Promise<Ledger> {
    return (await readJson<Ledger>(join(this.folder, this.#ledger))) ?? { merged: [], authors: [] };
  }
}

/** It is never created: a worker on another machine would then work in an empty one. @throws InvalidOptionError, without a retry */
export async function checkTarget(target: string, worker: string): Promise<void> {
  if (await isFolder(followLinks(target))) return;
  const rule = `a directory that exists at the worker ${worker} (create it, then remove() the group and open it again)`;
  throw Object.assign(new InvalidOptionError("target", target, rule), { isFinal: true });
}
