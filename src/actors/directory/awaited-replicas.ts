/**
 * The replicas that a new root has found in its log, and that have yet to reach it. They may hold shards, which a host that
 * has never seen their claims would take from them. A replica registers its kinds as soon as it has a session, so any answer
 * ends the wait.
 */
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { sleep } from "../../base/async/sleep.js";
import { codeOf } from "../../base/mishaps.js";
import { expectedReplicasOf, formerRootOf } from "../../coordination/replicas/root-succession.js";
import type { Caller } from "../../tree/node/caller/caller.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { deathEvidenceOf } from "../../tree/node/core/death-evidence.js";
import { directoryEvents } from "./protocol.js";

interface Root {
  readonly core: NodeCore;
  readonly caller: Caller;
}

/** Counted from the root's election. A replica that was killed never comes. */
const WAIT_MAX_MS = 1_000;
const PAUSE_MAX_MS = 50;

export class AwaitedReplicas {
  readonly #root: Root;
  readonly #paths = new Set<string>();

  constructor(root: Root) {
    this.#root = root;
    const { paths = [], sinceMs = 0 } = expectedReplicasOf(root.core) ?? {};
    const formerRoot = formerRootOf(root.core, Infinity)?.path;
    const untilMs = Math.min(sinceMs, root.core.now()) + WAIT_MAX_MS;
    for (const path of paths) if (path !== formerRoot) void this.#await(path, untilMs);
  }

  hasOtherThan(path: string): boolean {
    return this.#paths.size > Number(this.#paths.has(path));
  }

  async #await(path: string, untilMs: number): Promise<void> {
    const { core, caller } = this.#root;
    const mayCome = (): boolean => core.now() < untilMs && deathEvidenceOf(core)?.verdictOn(path) === undefined;
    this.#paths.add(path);
    for (let failures = 0; !core.isOver && mayCome(); failures++) {
      const options = { timeoutMs: Math.ceil(untilMs - core.now()), urgent: true };
      const hasAnswered = await caller.call(path, directoryEvents.changed.command, "", options).then(
        () => true,
        (error: unknown) => codeOf(error) === "UNKNOWN_COMMAND",
      );
      if (hasAnswered) break;
      await sleep(core.options.clock, exponentialDelayMs(10, PAUSE_MAX_MS, failures));
    }
    this.#paths.delete(path);
  }
}
