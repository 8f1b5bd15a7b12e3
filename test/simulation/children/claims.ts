/** Decides which processes of independent children count as _taken over_, which excuses their late events. */
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";

export class Claims {
  /** The processes whose path another process has claimed while they lived, or while their last messages travelled. */
  readonly takenOver = new WeakSet<SimulatedHost>();
  /** The processes that live, or whose messages may still travel. */
  readonly #claimants = new Set<SimulatedHost>();
  readonly #admitted = new WeakSet<SimulatedHost>();

  booted(host: SimulatedHost): void {
    for (const other of this.claimantsOf(host.name)) this.takenOver.add(other);
    this.#claimants.add(host);
  }

  /** The parent may admit two processes in either order, so a process's first run takes over from those that have run. */
  runStarted(host: SimulatedHost): void {
    if (this.#admitted.has(host)) return;
    for (const other of this.claimantsOf(host.name)) if (this.#admitted.has(other)) this.takenOver.add(other);
    this.#admitted.add(host);
  }

  /** The process has died, and its last messages have arrived. */
  vanished(host: SimulatedHost): void {
    this.#claimants.delete(host);
  }

  claimantsOf(id: string): SimulatedHost[] {
    return [...this.#claimants].filter(({ name }) => name === id);
  }
}
