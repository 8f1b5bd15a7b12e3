/**
 * An orchestrator among others: it says that it lives, hears what they did to its runs, and takes its share of the runs that have nobody.
 *
 * WL1. Whoever could not reach the state itself takes nobody for gone before a whole lease has passed: the others may have had the same outage.
 */
import { isSameData } from "../../../machines/state/plain-data.js";
import type { Clock } from "../../time/clock.js";
import { wallMs } from "../execution/waiting.js";
import type { Peer, StateManager, Survey } from "../state/state-manager.js";
import type { RunDriver } from "./run-driver.js";

export interface LookoutPort {
  readonly id: string;
  readonly clock: Clock;
  readonly state: StateManager;
  readonly hasRoom: boolean;
  readonly types: readonly string[];
  readonly drivers: ReadonlyMap<string, RunDriver>;
  driverOf(id: string): RunDriver;
}

export class Lookout {
  /** In the order of their ids, this one included. */
  peers: readonly Peer[] = [];
  readonly #port: LookoutPort;
  /** Free runs that it takes as soon as it has room, the first one last. */
  #backlog: Survey["free"][number][] = [];
  /** Those that were free at the last look. */
  #seen: ReadonlySet<string> = new Set();
  #lookedMs = Infinity;
  #lenientUntilMs = -Infinity;

  constructor(port: LookoutPort) {
    this.#port = port;
  }

  async look(): Promise<void> {
    const { id, types, hasRoom, state, clock, drivers } = this.#port;
    const unlisted = new Map([...drivers].filter(([, driver]) => driver.isOwned));
    const { peers, owned, free } = await state.survey({ id, types, hasRoom }, wallMs(clock));
    for (const run of owned) {
      const driver = drivers.get(run.id);
      const isKnown = unlisted.delete(run.id);
      if (driver === undefined ? !isKnown : driver.version < run.version)
        this.#port.driverOf(run.id).writer.wake(run.version);
    }
    for (const driver of unlisted.values()) if (driver.isOwned) driver.writer.wake(Infinity);
    this.#meet(peers.toSorted((one, other) => (one.id < other.id ? -1 : 1)));
    this.#share(this.#isLenient() ? free.filter(({ owner }) => owner === null) : free);
  }

  /** Takes free runs while there is room. */
  fill(): void {
    while (this.#port.hasRoom) {
      const next = this.#backlog.pop();
      if (next === undefined) return;
      if (!this.#port.drivers.has(next.id)) this.#port.driverOf(next.id).adopt(next.owner);
    }
  }

  /** Somebody may have an executor that was missing. */
  wakeStranded(): void {
    for (const driver of this.#port.drivers.values()) if (driver.isStranded) driver.writer.wake();
  }

  #meet(peers: readonly Peer[]): void {
    if (!isSameData(peers, this.peers)) this.wakeStranded();
    this.peers = peers;
  }

  #isLenient(): boolean {
    const { leaseMs = 0 } = this.#port.state;
    const nowMs = this.#port.clock.now();
    // Once for each outage: a state that is always slow must not keep runs with the dead.
    const isBack = nowMs - this.#lookedMs > leaseMs / 2 && this.#lookedMs >= this.#lenientUntilMs;
    if (isBack) this.#lenientUntilMs = nowMs + leaseMs; // WL1
    this.#lookedMs = nowMs;
    return nowMs < this.#lenientUntilMs;
  }

  /** Each run is first for one of those who have room; what is still there at the next look is for anybody. */
  #share(free: Survey["free"]): void {
    const takers = this.peers.filter(({ id, hasRoom }) => hasRoom || id === this.#port.id);
    const isOwn = ({ id }: { readonly id: string }): boolean => takers[sumOf(id) % takers.length]?.id === this.#port.id;
    this.#backlog = [
      ...free.filter(isOwn),
      ...free.filter((run) => !isOwn(run) && this.#seen.has(run.id)),
    ].toReversed();
    this.#seen = new Set(free.map(({ id }) => id));
    this.fill();
  }
}

function sumOf(text: string): number {
  return Buffer.from(text).reduce((sum, byte) => sum + byte, 0);
}
