/** Judges which of a job's result, its time limit and a post has taken the actor out of the job's state. */
import type { Clock } from "../../../../src/base/time/clock.js";
import { SKEW_MS } from "../cluster.js";
import type { Journal } from "../journal.js";

export type Contender = "result" | "limit" | "post";

/** By the true clock, except for a limit, which a host's clock has set. */
interface Time {
  earliestMs: number;
  latestMs: number;
}

export class Races {
  /** By `op`. */
  readonly #times = new Map<string, Map<Contender, Time>>();
  readonly #judged = new Set<string>();
  readonly #clock: Clock;
  readonly #journal: Journal;

  constructor(clock: Clock, journal: Journal) {
    this.#clock = clock;
    this.#journal = journal;
  }

  /** A step may run more than once, and any of its ends may be the one that counts. */
  returned(op: string): void {
    const time = this.#timeOf(op, "result");
    time.earliestMs = Math.min(time.earliestMs, this.#clock.wallNow());
  }

  /** The service has shown the job as ended. */
  settled(op: string): void {
    const time = this.#timeOf(op, "result");
    time.latestMs = Math.min(time.latestMs, this.#clock.wallNow());
  }

  happens(op: string, what: "limit" | "post", atMs: number): void {
    Object.assign(this.#timeOf(op, what), { earliestMs: atMs, latestMs: atMs });
  }

  won(op: string, winner: Contender): void {
    if (this.#judged.has(op)) return;
    this.#judged.add(op);
    const { earliestMs } = this.#timeOf(op, winner);
    for (const [loser, { latestMs }] of this.#times.get(op) ?? []) {
      const leadMs = Math.round(earliestMs - latestMs);
      if (loser !== winner && leadMs > 2 * SKEW_MS)
        this.#journal.violated(
          "in-time",
          `the ${winner} of ${op} has won, although its ${loser} came ${leadMs} ms before`,
        );
    }
  }

  #timeOf(op: string, what: Contender): Time {
    const times = this.#times.get(op) ?? new Map<Contender, Time>();
    const time = times.get(what) ?? { earliestMs: Infinity, latestMs: Infinity };
    this.#times.set(op, times.set(what, time));
    return time;
  }
}
