/** The actors of a shard that are in memory. It loads them in groups, and drops those that are idle. */
import type { Timer } from "../../time/clock.js";
import { readStorage, type ShardContext } from "./context.js";
import { Resident, type ResidentPort } from "./resident.js";

const LOAD_SIZE = 256;
/** The most sweeps within `idleMs`. */
const SWEEPS = 8;

export class Residents {
  readonly #context: ShardContext;
  readonly #port: ResidentPort;
  readonly #maxAwake: number;
  readonly #all = new Map<string, Resident>();
  /** Those that were idle when they last settled, the least recently used first. */
  readonly #idle = new Set<Resident>();
  readonly #loads = new Map<Resident, Promise<void>>();
  #next: { readonly group: Resident[]; readonly loaded: Promise<void> } | undefined;
  #sweep: Timer | undefined;

  constructor(context: ShardContext, port: ResidentPort, maxAwake: number) {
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
    const loads = Array.from(ids, (id) => this.#all.get(id)).flatMap((each) => (each && this.#loads.get(each)) ?? []);
    await Promise.all(new Set(loads));
  }

  settled(resident: Resident): void {
    if (!resident.isIdle || this.#context.hasEnded) return this.#dequeue(resident);
    if (!resident.exists) return this.#drop(resident);
    resident.usedAtMs = this.#context.clock.now();
    if (this.#keepsPlace(resident)) return;
    this.#idle.delete(resident);
    resident.queuedAtMs = resident.usedAtMs;
    this.#idle.add(resident);
    if (this.#idle.size > this.#maxAwake) this.#drop(this.#idle.values().next().value as Resident);
    this.#sweepLater(this.#context.kind.settings.idleMs);
  }

  stop(): void {
    if (this.#sweep !== undefined) this.#context.clock.clearTimeout(this.#sweep);
    this.#all.clear();
    this.#idle.clear();
  }

  /** Well below `maxAwake`, the order matters only to the sweep, which is no more exact than this. */
  #keepsPlace({ queuedAtMs, usedAtMs }: Resident): boolean {
    const toleranceMs = this.#context.kind.settings.idleMs / SWEEPS;
    return queuedAtMs !== null && usedAtMs - queuedAtMs < toleranceMs && this.#all.size <= this.#maxAwake / 2;
  }

  #dequeue(resident: Resident): void {
    this.#idle.delete(resident);
    resident.queuedAtMs = null;
  }

  #load(resident: Resident): void {
    if (this.#next === undefined || this.#next.group.length >= LOAD_SIZE) {
      const group: Resident[] = [];
      const turn = new Promise<void>((resolve) => this.#context.clock.defer(resolve));
      this.#next = { group, loaded: turn.then(() => this.#read(group)) };
    }
    this.#next.group.push(resident);
    this.#loads.set(resident, this.#next.loaded);
  }

  async #read(group: readonly Resident[]): Promise<void> {
    if (this.#next?.group === group) this.#next = undefined;
    const loaded = await readStorage(this.#context, () => this.#context.store.load(group.map(({ id }) => id)));
    for (const resident of group) {
      this.#loads.delete(resident);
      if (loaded !== null) resident.loaded(loaded.actors.get(resident.id));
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
    const { clock, kind } = this.#context;
    const { idleMs } = kind.settings;
    this.#sweep ??= clock.setTimeout(() => {
      this.#sweep = undefined;
      for (const resident of this.#idle) {
        const leftMs = resident.usedAtMs + idleMs - clock.now();
        if (leftMs > 0) return this.#sweepLater(Math.max(leftMs, idleMs / SWEEPS));
        this.#drop(resident);
      }
    }, delayMs);
  }
}
