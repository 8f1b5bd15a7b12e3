/** One timer and one end of a turn for all groups of a member. A group that rests is in neither list, and costs no time. */
import { Alarm } from "../../base/time/alarm.js";
import type { Clock } from "../../base/time/clock.js";

export interface TurnTaker {
  /** When it needs a turn at the latest, milliseconds. */
  readonly wakeAtMs: number;
  turn(nowMs: number): void;
}

export interface TurnsPort {
  readonly clock: Clock;
  /** All have had their turn. */
  ended(): void;
  threw(error: unknown): void;
}

export class Turns {
  readonly #port: TurnsPort;
  readonly #alarm: Alarm;
  readonly #awake = new Set<TurnTaker>();
  #touched = new Set<TurnTaker>();
  #isDue = false;
  #isStopped = false;

  constructor(port: TurnsPort) {
    this.#port = port;
    this.#alarm = new Alarm({ clock: port.clock, wake: (nowMs) => this.#wake(nowMs) });
  }

  touch(taker: TurnTaker): void {
    this.#touched.add(taker);
    this.stir();
  }

  /** Has `ended` called soon. What has arrived is read first: after a stall of its own, nobody seems silent. */
  stir(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#port.clock.defer(this.#run);
  }

  stop(): void {
    this.#isStopped = true;
    this.#alarm.stop();
  }

  #wake(nowMs: number): number {
    let nextMs = Infinity;
    for (const taker of this.#awake) {
      const { wakeAtMs } = taker;
      if (wakeAtMs <= nowMs) this.touch(taker);
      else if (wakeAtMs === Infinity) this.#awake.delete(taker);
      else nextMs = Math.min(nextMs, wakeAtMs);
    }
    return nextMs;
  }

  readonly #run = (): void => {
    const takers = this.#touched;
    this.#touched = new Set();
    this.#isDue = false;
    try {
      const nowMs = this.#port.clock.now();
      for (const taker of takers) if (!this.#isStopped) this.#give(taker, nowMs);
      if (!this.#isStopped) this.#port.ended();
    } catch (error) {
      this.#port.threw(error);
    }
  };

  #give(taker: TurnTaker, nowMs: number): void {
    taker.turn(nowMs);
    if (this.#isStopped || this.#touched.has(taker)) return;
    this.#awake.add(taker);
    this.#alarm.coverUntil(taker.wakeAtMs);
  }
}
