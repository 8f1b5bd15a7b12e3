/**
 * Notices claims that do not succeed, for a storage without presence records. On a log, a claim waits without an error
 * for a log that it cannot reach, and for a live owner that the root does not list.
 */
import type { HostEntry } from "../../../../machines/actors/hosts.js";
import { exponentialDelayMs } from "../../../../machines/state/exponential-delay.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import { isWorking, type StorageHealth } from "./storage-health.js";

export interface ClaimWatchdogPort {
  readonly core: NodeCore;
  readonly health: StorageHealth;
  others(): readonly HostEntry[];
  hasOpenShard(): boolean;
  whyNot(shard: number): string;
}

export class ClaimWatchdog {
  readonly #port: ClaimWatchdogPort;
  /** Since when each shard is wanted and not open, the oldest first. */
  readonly #sinceMs = new Map<number, number>();
  #timeouts = 0;
  #forgetCheck: (() => void) | null = null;
  #forgetTrial: (() => void) | null = null;

  constructor(port: ClaimWatchdogPort) {
    this.#port = port;
  }

  claiming(shard: number): void {
    if (!this.#sinceMs.has(shard)) this.#sinceMs.set(shard, this.#port.core.now());
    this.#forgetCheck ??= this.#port.core.wait(() => this.#check(), this.#limitMs);
  }

  opened(shard: number): void {
    this.unwanted(shard);
    this.#timeouts = 0;
    this.#port.health.recovered();
  }

  unwanted(shard: number): void {
    if (!this.#sinceMs.delete(shard) || this.#sinceMs.size > 0) return;
    this.#forgetCheck?.();
    this.#forgetCheck = null;
  }

  stop(): void {
    this.#forgetCheck?.();
    this.#forgetTrial?.();
  }

  /** How long a claim may take, and the host then stands back. It doubles, so that a large log is read in the end. */
  get #limitMs(): number {
    return exponentialDelayMs(20_000, 1_280_000, this.#timeouts);
  }

  #check(): void {
    const { core } = this.#port;
    const [oldest] = this.#sinceMs;
    this.#forgetCheck = null;
    if (oldest === undefined || core.isOver) return;
    const [shard, sinceMs] = oldest;
    const leftMs = sinceMs + this.#limitMs - core.now();
    this.#forgetCheck = core.wait(() => this.#check(), leftMs > 0 ? leftMs : this.#limitMs);
    if (leftMs <= 0) this.#overdue(shard);
  }

  /** A host that has a shard open can use the storage, and one without working peers has nothing to stand back for. */
  #overdue(shard: number): void {
    const { core, health } = this.#port;
    const isLocal = !this.#port.hasOpenShard() && this.#port.others().some(isWorking);
    health.failed(`the host ${this.#port.whyNot(shard)}`, isLocal);
    if (!isLocal) return health.beginTrial();
    this.#forgetTrial?.();
    this.#forgetTrial = core.wait(() => health.beginTrial(), this.#limitMs);
    this.#timeouts += 1;
  }
}
