/** The actors of a shard that are in memory. It loads them in groups, and drops those that are idle. */
import { LinkedSet } from "../../../base/linked-map.js";
import type { Timer } from "../../../base/time/clock.js";
import { intervalNow, setDelay } from "../../../base/time/manual-clock.js";
import type { CatchUp } from "../steps/catch-up.js";
import { readStorage, type ShardContext } from "../context.js";
import { Resident, type ResidentPort } from "./resident.js";
import { PromisedAnswer } from "../steps/steps.js";

export interface ResidentsPort extends ResidentPort {
  /** Resolves when the steps taken so far are committed, or the shard has ended. */
  whenCommitted(): Promise<unknown>;
}

const LOAD_SIZE = 256;
/** The most sweeps within `idleMs`. */
const SWEEPS = 8;

export class Residents {
  readonly #context: ShardContext;
  readonly #port: ResidentsPort;
  readonly #maxAwake: number;
  readonly #all = new Map<string, Resident>();
  /** Those that were idle when they last settled, the least recently used first. */
  readonly #idle = new LinkedSet<Resident>();
  /** The loading actors that somebody waits for. */
  readonly #loads = new Map<Resident, PromisedAnswer<void>>();
  #next: Resident[] | undefined;
  #sweep: Timer | undefined;

  constructor(context: ShardContext, port: ResidentsPort, maxAwake: number) {
    this.#context = context;
    this.#port = port;
    this.#maxAwake = maxAwake;
  }

  get size(): number {
    return this.#all.size;
  }

  values(): Iterable<Resident> {
    return this.#all.values();
  }

  /** Returns the actor, which may still be loading. */
  get(id: string): Resident {
    let resident = this.#all.get(id);
    if (resident === undefined) {
      resident = new Resident(this.#context, this.#port, id);
      this.#all.set(id, resident);
      this.#load(resident);
    }
    return resident;
  }

  /** Resolves when these actors, or all, are loaded, or the shard has ended. */
  async whenLoaded(ids: Iterable<string> = this.#all.keys()): Promise<void> {
    const loads: Promise<void>[] = [];
    for (const id of ids) {
      const resident = this.#all.get(id);
      if (resident === undefined || resident.isLoaded) continue;
      const load = this.#loads.get(resident) ?? new PromisedAnswer<void>();
      this.#loads.set(resident, load);
      loads.push(load.promise);
    }
    await Promise.all(loads);
  }

  /** Resolves when these actors, or all, have caught up, or have tried to for a second. */
  async whenCaughtUp(ids: Iterable<string> = this.#all.keys()): Promise<void> {
    await Promise.all([...ids].flatMap((id) => this.catchUpOf(id)?.brief ?? []));
  }

  catchUpOf(id: string): CatchUp | undefined {
    return this.#all.get(id)?.catchUp;
  }

  settled(resident: Resident): void {
    if (!resident.isIdle || this.#context.hasEnded) return this.#dequeue(resident);
    if (!resident.exists) return this.#drop(resident);
    resident.usedAtMs = intervalNow(this.#context.clock);
    const { budget } = this.#context;
    this.#countIdle(resident, resident.snapshotBytes);
    if (this.#keepsPlace(resident) && !budget.hasTooManyIdle) return;
    this.#idle.delete(resident);
    resident.queuedAtMs = resident.usedAtMs;
    this.#idle.add(resident);
    while (this.#idle.size > this.#maxAwake || (this.#idle.size > 1 && budget.hasTooManyIdle)) {
      this.#drop(this.#idle.first as Resident);
    }
    this.#sweepLater(this.#context.kind.settings.idleMs);
  }

  stop(): void {
    if (this.#sweep !== undefined) this.#context.clock.clearTimeout(this.#sweep);
    this.#all.clear();
    this.#idle.clear();
    for (const load of this.#loads.values()) load.resolve(undefined);
    this.#loads.clear();
  }

  /** Well below `maxAwake`, the order matters only to the sweep, which is no more exact than this. */
  #keepsPlace({ queuedAtMs, usedAtMs }: Resident): boolean {
    const toleranceMs = this.#context.kind.settings.idleMs / SWEEPS;
    return queuedAtMs !== null && usedAtMs - queuedAtMs < toleranceMs && this.#all.size <= this.#maxAwake / 2;
  }

  #dequeue(resident: Resident): void {
    this.#idle.delete(resident);
    resident.queuedAtMs = null;
    this.#countIdle(resident, 0);
  }

  #countIdle(resident: Resident, bytes: number): void {
    this.#context.budget.countIdle(bytes - resident.idleBytes);
    resident.idleBytes = bytes;
  }

  #load(resident: Resident): void {
    if (this.#next === undefined || this.#next.length >= LOAD_SIZE) {
      const group: Resident[] = [];
      this.#context.clock.defer(() => void this.#read(group));
      this.#next = group;
    }
    this.#next.push(resident);
  }

  /** The storage answers with a bounded number of bytes, and actors start only while their steps have room. */
  async #read(group: readonly Resident[]): Promise<void> {
    const context = this.#context;
    if (this.#next === group) this.#next = undefined;
    for (let left = group; left.length > 0;) {
      const ids = left.map(({ id }) => id);
      const loaded = await readStorage(context, () => context.store.load(ids));
      if (loaded === null) return;
      const unread = new Set(loaded.unread);
      for (const resident of left.filter(({ id }) => !unread.has(id))) {
        if (context.budget.isFull) await this.#port.whenCommitted();
        if (context.hasEnded) return;
        resident.loaded(loaded.actors.get(resident.id));
        this.#loads.get(resident)?.resolve(undefined);
        this.#loads.delete(resident);
      }
      left = left.filter(({ id }) => unread.has(id));
    }
  }

  /** An actor that has become busy again returns to the idle ones when it next settles. */
  #drop(resident: Resident): void {
    this.#dequeue(resident);
    if (!resident.isIdle || this.#all.get(resident.id) !== resident) return;
    this.#all.delete(resident.id);
    resident.halt();
    if (resident.exists) this.#context.observer.count?.("sleep");
  }

  #sweepLater(delayMs: number): void {
    if (this.#sweep !== undefined) return;
    const { clock, kind } = this.#context;
    const { idleMs } = kind.settings;
    const sweep = (): void => {
      this.#sweep = undefined;
      for (const resident of this.#idle) {
        const leftMs = resident.usedAtMs + idleMs - intervalNow(clock);
        if (leftMs > 0) return this.#sweepLater(Math.max(leftMs, idleMs / SWEEPS));
        this.#drop(resident);
      }
    };
    this.#sweep = setDelay(clock, sweep, delayMs, true);
  }
}
