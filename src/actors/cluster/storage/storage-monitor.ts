/** Watches how one kind's host fares with its storage, and reports it: restarts, failures, and unlisted hosts. */
import type { HostEntry } from "../../../../machines/actors/hosts.js";
import type { ShardStore } from "../../state/state.js";
import { ClaimWatchdog } from "./claim-watchdog.js";
import { Presence, type PresencePort } from "./presence.js";
import { StorageHealth } from "./storage-health.js";

export interface StorageMonitorPort extends Pick<PresencePort, "core" | "store" | "leaseMs" | "membership"> {
  hasOpenShard(): boolean;
  /** Why the claim of a shard has not succeeded. */
  whyNot(shard: number): string;
  /** `isEligible` or `hasRival` may have changed. */
  changed(): void;
  incident(text: string): void;
}

export class StorageMonitor {
  readonly #port: StorageMonitorPort;
  readonly #health: StorageHealth;
  readonly #presence: Presence;
  readonly #watchdog: ClaimWatchdog | null;
  /** That of the latest claim. */
  #generation: string | undefined;

  constructor(port: StorageMonitorPort) {
    const { core, store, membership } = port;
    const others = (): readonly HostEntry[] => membership.others;
    const health = new StorageHealth({ core, others, report: () => this.#noteHealth(), changed: () => port.changed() });
    this.#port = port;
    this.#health = health;
    this.#presence = new Presence({ ...port, health, changed: () => this.#noteRival() });
    this.#watchdog = store.announce === undefined ? new ClaimWatchdog({ ...port, health, others }) : null;
  }

  get isEligible(): boolean {
    return this.#health.isEligible && !this.hasRival;
  }

  /** Whether the host's writes fail, or get no answer. */
  get isFailing(): boolean {
    return this.#health.reason !== null;
  }

  /** Whether the host must release all its shards. */
  get hasRival(): boolean {
    return this.#presence.rival !== null;
  }

  /** What keeps the host from running shards. It follows the host's path in a sentence. */
  get problem(): string | null {
    const { kind } = this.#port.store;
    const [{ rival }, { reason }] = [this.#presence, this.#health];
    if (rival === null) return reason === null ? null : `cannot use the storage of ${kind}: ${reason}`;
    return (
      `has stopped running ${kind}, because a newer process (${rival}) hosts it on the same storage and is not in this ` +
      "tree; give both one tree name and a shared transport, or give each a schema of its own"
    );
  }

  /** Why the process is not ready; empty if it is. */
  get obstacle(): string {
    return this.#health.isReady && !this.hasRival ? "" : `it ${this.problem}`;
  }

  claiming(shard: number): void {
    this.#watchdog?.claiming(shard);
  }

  unwanted(shard: number): void {
    this.#watchdog?.unwanted(shard);
  }

  opened({ shard, generation }: ShardStore): void {
    const { core, store } = this.#port;
    const before = this.#generation;
    this.#generation = generation;
    this.#watchdog?.opened(shard);
    if (before === undefined || before === generation) return;
    const text =
      `the database of ${store.kind} has restarted or failed over, and may have lost its latest commits; ` +
      `${core.path} continues from what is stored`;
    core.log.error({ event: "actors.storageRestarted", path: core.path, kind: store.kind }, text);
    this.#port.incident(text);
  }

  stop(): void {
    this.#presence.stop();
    this.#watchdog?.stop();
  }

  #noteHealth(): void {
    const { path, log } = this.#port.core;
    const { kind } = this.#port.store;
    if (this.#health.reason === null)
      return log.info({ event: "actors.storageUsable", path, kind }, `${path} can use the storage of ${kind} again`);
    const text = `${path} ${this.problem}`;
    log.error({ event: "actors.storageUnusable", path, kind }, text);
    this.#port.incident(text);
  }

  #noteRival(): void {
    const { path, log } = this.#port.core;
    const { kind } = this.#port.store;
    this.#port.changed();
    if (!this.hasRival) return log.info({ event: "actors.hostConflictOver", path, kind }, `${path} runs ${kind} again`);
    const text = `${path} ${this.problem}`;
    log.error({ event: "actors.hostConflict", path, kind }, text);
    this.#port.incident(text);
  }
}
