/** Sets the wall clocks of simulated processes forward or back, and corrects them later. */
import type { Random } from "../../../src/index.js";
import { seededRandom, type SimulatedClock, type SimulatedHost } from "../../../src/testing/index.js";

export class ClockJumps {
  readonly #clock: SimulatedClock;
  /** Its own, so that the other faults of a seed do not depend on jumps. */
  readonly #random: Random;
  readonly #jumpMaxMs: number;

  constructor(clock: SimulatedClock, seed: number, jumpMaxMs: number) {
    this.#clock = clock;
    this.#random = seededRandom(seed + 0x5bd1e995);
    this.#jumpMaxMs = jumpMaxMs;
  }

  /** Sometimes makes one of these clocks wrong for up to 20 s. Returns what happened, or null. */
  maybeJump(hosts: readonly SimulatedHost[]): string | null {
    const random = this.#random;
    const host = hosts[Math.floor(random() * hosts.length)];
    if (host === undefined || random() < 0.6) return null;
    const byMs = Math.round((2 * random() - 1) * this.#jumpMaxMs);
    const forMs = Math.round(random() * 20_000);
    host.jumpClock(byMs);
    this.#clock.setTimeout(() => host.jumpClock(-byMs), forMs);
    return `the clock of ${host.name} is off by ${byMs} ms for ${forMs} ms`;
  }
}
