/**
 * Writes a host's presence record to the storage at intervals. That proves that the host can write, and reveals hosts
 * that use the same storage but are not listed by the same root. Such hosts would take each other's shards for ever.
 *
 * PR1. Of two hosts that cannot hear each other, the one that started first stands back, so a deploy can replace it.
 * PR2. Only a host that a root lists has an unexpired record. A host that is cut off or has ended is no rival.
 */
import { textOf } from "../../../base/mishaps.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import type { KindStore, PresenceRecord } from "../../state/state.js";
import { announce } from "../hosting/departures.js";
import type { Membership } from "../hosting/membership.js";
import type { StorageHealth } from "./storage-health.js";

export interface PresencePort {
  readonly core: NodeCore;
  readonly store: KindStore;
  readonly leaseMs: number;
  readonly membership: Membership;
  readonly health: StorageHealth;
  /** `rival` has changed. */
  changed(): void;
}

/** A newer host that the root did not list when its record was first read. */
interface Unlisted {
  readonly seenAtMs: number;
  readonly untilMs: number;
  readonly renewals: number;
}

const INTERVAL_MAX_MS = 2_000;
const RETRY_MS = 300;
const INTERVALS_PER_TTL = 5;
/** A write without an answer counts as failed after this time, or after two leases if that is sooner. */
const SILENCE_MAX_MS = 10_000;
/** Fewer failures in a row may be broken connections, which the pool replaces. */
const FAILURES_MAX = 3;
/** A host that leaves may have one write in flight. */
const RENEWALS_OF_A_RIVAL = 2;

/** Rejects with the storage's error if this process cannot write to it. */
export async function proveWritable(store: KindStore, signal: AbortSignal): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return void (await announce(store, "starting", 0));
    } catch (error) {
      if (attempt === FAILURES_MAX || signal.aborted) throw error;
    }
  }
}

export class Presence {
  /** The path of the host for which this one stands back (PR1). */
  rival: string | null = null;
  readonly #port: PresencePort;
  /** Names sort by the time of their host's start. */
  readonly #name: string;
  readonly #intervalMs: number;
  readonly #silenceMs: number;
  #unlisted: ReadonlyMap<string, Unlisted> = new Map();
  #records: readonly PresenceRecord[] = [];
  #sentAtMs: number | null = null;
  /** Of the first write since the latest success. */
  #firstSentAtMs = 0;
  #failures = 0;
  #isStopped = false;
  #forgetTick: (() => void) | null = null;

  constructor(port: PresencePort) {
    const { boot, path, options } = port.core;
    this.#port = port;
    this.#name = `${String(Math.floor(options.clock.wallNow())).padStart(15, "0")} ${boot} ${path}`;
    this.#intervalMs = Math.min(port.leaseMs / 3, INTERVAL_MAX_MS);
    this.#silenceMs = Math.min(2 * port.leaseMs, SILENCE_MAX_MS);
    if (port.store.announce !== undefined) this.#tickAfter(this.#intervalMs);
  }

  stop(): void {
    this.#isStopped = true;
    this.#forgetTick?.();
  }

  #tickAfter(delayMs: number): void {
    this.#forgetTick?.();
    this.#forgetTick = this.#port.core.wait(() => this.#tick(), delayMs);
  }

  #tick(): void {
    const { core, health } = this.#port;
    if (core.isOver) return;
    this.#tickAfter(this.#intervalMs);
    if (this.#sentAtMs === null) return void this.#announce();
    // Until the failure is reported, a write that times out by itself does not restart the count of silence.
    const silentSinceMs = this.#failures < FAILURES_MAX ? this.#firstSentAtMs : this.#sentAtMs;
    if (core.now() - silentSinceMs >= this.#silenceMs) this.#failed("it does not answer", health.doOthersWork());
  }

  async #announce(): Promise<void> {
    const { core, store, membership, health } = this.#port;
    const ttlMs = membership.isListed && this.rival === null ? INTERVALS_PER_TTL * this.#intervalMs : 0; // PR2
    const doOthersWork = health.doOthersWork();
    this.#sentAtMs = core.now();
    if (this.#failures === 0) this.#firstSentAtMs = this.#sentAtMs;
    // Only the renewals of a possible rival matter.
    const mayHaveRival = this.#unlisted.size > 0 || this.#newerUnlisted().length > 0;
    const known = mayHaveRival ? undefined : this.#records;
    let records: readonly PresenceRecord[];
    try {
      records = await announce(store, this.#name, ttlMs, known);
    } catch (error) {
      return this.#failed(textOf(error), doOthersWork);
    } finally {
      this.#sentAtMs = null;
    }
    if (this.#isStopped) return;
    this.#failures = 0;
    health.recovered();
    this.#records = records;
    if (records !== known) this.#review();
  }

  #failed(reason: string, doOthersWork: boolean): void {
    if (this.#isStopped) return;
    this.#tickAfter(RETRY_MS);
    if (++this.#failures >= FAILURES_MAX) this.#port.health.failed(reason, doOthersWork);
  }

  #newerUnlisted(): readonly PresenceRecord[] {
    const { core, membership } = this.#port;
    const known = new Set([core.boot, ...membership.others.map(({ boot }) => boot)]);
    return this.#records.filter(({ name }) => name > this.#name && !known.has(name.split(" ")[1] ?? "")); // PR1
  }

  #review(): void {
    const newer = this.#newerUnlisted();
    this.#unlisted = new Map(newer.map((record) => [record.name, this.#sighting(record)]));
    if (newer.length > 0) this.#port.membership.renew();
    const [name] = [...this.#unlisted].find(([, unlisted]) => this.#isRival(unlisted)) ?? [];
    const rival = name?.split(" ")[2] ?? null;
    if (rival === this.rival) return;
    this.rival = rival;
    this.#port.changed();
  }

  #sighting({ name, untilMs }: PresenceRecord): Unlisted {
    const before = this.#unlisted.get(name);
    if (before === undefined) return { seenAtMs: this.#port.core.now(), untilMs, renewals: 0 };
    return { ...before, untilMs, renewals: before.renewals + (untilMs > before.untilMs ? 1 : 0) };
  }

  /** A host of the same tree is in every list that was asked for after its record was read (PR2). */
  #isRival({ seenAtMs, renewals }: Unlisted): boolean {
    return renewals >= RENEWALS_OF_A_RIVAL && this.#port.membership.listedAtMs > seenAtMs;
  }
}
