/** One replica in the root's directory of live actors: what it has reported, and the notices that it has yet to get. */
import type { Epoch } from "../../../machines/node/epoch.js";
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { atMost, sleep } from "../../base/async/sleep.js";
import { codeOf } from "../../base/mishaps.js";
import type { Subscription } from "../../tree/transport/transport.js";
import type { Caller } from "../../tree/node/caller/caller.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { type LiveNotice, NOTIFY_LIVE, REPLACE_WAIT_MS, takeFitting } from "./live-protocol.js";

export interface ListedReplicaPort {
  readonly core: NodeCore;
  readonly caller: Caller;
  /** Names the root's latest request for fresh reports. */
  readonly rollCall: number | null;
  /** The replica has no live actors any more, or has not answered in time. */
  lost(replica: ListedReplica): void;
}

/** Who has reported. Null for a replica that is only expected to. */
export interface ReplicaIdentity {
  readonly boot: string;
  epoch: Epoch;
  readonly registration: string;
}

const ATTEMPT_MS = 1_000;
const PAUSE_MAX_MS = 200;

export class ListedReplica {
  readonly path: string;
  readonly identity: ReplicaIdentity | null;
  readonly awaited = new Set<string>();
  /** How many entries of the directory are its own. */
  entries = 0;
  /** The same for each kind of which it has any. */
  readonly entriesByKind = new Map<string, number>();
  isComplete = false;
  reportNumber = 0;
  endNotices: Subscription | null = null;
  readonly #port: ListedReplicaPort;
  /** How long the replica may fail to answer, in milliseconds. */
  readonly #silenceMaxMs: number;
  readonly #closed = new AbortController();
  readonly #replaced = new Set<readonly [string, number]>();
  readonly #started = new Set<string>();
  #notifying: Promise<void> | null = null;
  #unansweredSinceMs = 0;

  constructor(port: ListedReplicaPort, path: string, identity: ReplicaIdentity | null, silenceMaxMs: number) {
    this.#port = port;
    this.path = path;
    this.identity = identity;
    this.#silenceMaxMs = silenceMaxMs;
  }

  get isUnconfirmed(): boolean {
    return this.#notifying !== null;
  }

  countEntry(key: string, change: 1 | -1): void {
    const kind = key.slice(0, key.indexOf("/"));
    const count = (this.entriesByKind.get(kind) ?? 0) + change;
    this.entries += change;
    if (count === 0) this.entriesByKind.delete(kind);
    else this.entriesByKind.set(kind, count);
  }

  tellReplaced(key: string, serial: number): void {
    this.#replaced.add([key, serial]);
    this.check();
  }

  tellStarted(key: string): void {
    this.#started.add(key);
    this.check();
  }

  /** Calls the replica until it has answered, or is lost. */
  check(): void {
    if (this.#notifying !== null) return;
    this.#unansweredSinceMs = this.#port.core.now();
    this.#notifying = this.#notify();
  }

  /** Resolves when the replica has its notices, or has left one unanswered for `REPLACE_WAIT_MS`. */
  async notified(): Promise<void> {
    const { core } = this.#port;
    const leftMs = this.#unansweredSinceMs + REPLACE_WAIT_MS - core.now();
    if (this.#notifying !== null && leftMs > 0) await atMost(core.options.clock, leftMs, this.#notifying);
  }

  close(): void {
    this.#closed.abort();
    this.endNotices?.unsubscribe();
  }

  async #notify(): Promise<void> {
    const { clock } = this.#port.core.options;
    await new Promise<void>((resolve) => clock.defer(resolve));
    do {
      const roomBytes = this.#port.core.maxBodyBytes() / 4;
      const isAnswered = await this.#deliver({
        registration: this.identity?.registration ?? null,
        rollCall: this.#port.rollCall,
        replaced: takeFitting(this.#replaced, ([key]) => key, roomBytes),
        started: takeFitting(this.#started, (key) => key, roomBytes),
      });
      if (!isAnswered && !this.#closed.signal.aborted) this.#port.lost(this);
      this.#unansweredSinceMs = clock.now();
      // An expected replica is asked until its report has taken the place of this entry.
      if (this.identity === null) await sleep(clock, PAUSE_MAX_MS, this.#closed.signal);
    } while (!this.#closed.signal.aborted && (this.identity === null || this.#replaced.size + this.#started.size > 0));
    this.#notifying = null;
  }

  /** Returns whether the listed process has answered. Time in which the root was stalled or disconnected does not count. */
  async #deliver(notice: LiveNotice): Promise<boolean> {
    const { core, caller } = this.#port;
    const { clock, transport } = core.options;
    const { signal } = this.#closed;
    for (let failures = 0, silentMs = 0; silentMs < this.#silenceMaxMs && !signal.aborted; failures++) {
      const sentAtMs = clock.now();
      try {
        const options = { timeoutMs: ATTEMPT_MS, signal };
        const boot = await caller.call<string | null>(this.path, NOTIFY_LIVE, notice, options);
        return boot !== null && boot === (this.identity?.boot ?? boot);
      } catch (error) {
        if (codeOf(error) === "UNKNOWN_COMMAND") return false;
      }
      await sleep(clock, exponentialDelayMs(10, PAUSE_MAX_MS, failures), signal);
      silentMs = transport.connected ? silentMs + Math.min(clock.now() - sentAtMs, ATTEMPT_MS + PAUSE_MAX_MS) : 0;
    }
    return false;
  }
}
