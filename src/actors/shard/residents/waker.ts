/**
 * Wakes the actors of a shard at their stored wake times. It holds only the earliest of these times, and reads the next
 * page when it runs out. It never polls: only this owner writes the shard, and it reports each commit to `set`.
 *
 * ZW1. Every wake time up to `#through` that has not rung is in `#times`.
 */
import type { Clock } from "../../../base/time/clock.js";
import { compareWakeTimes } from "../../state/names.js";
import type { WakeQuery, WakeTime } from "../../state/state.js";
import { WallAlarm } from "./wall-alarm.js";
import { PostponedWakes } from "./postponed-wakes.js";

export interface WakerPort {
  readonly clock: Clock;
  /** Resolves with null if the shard has ended. */
  read(query: WakeQuery): Promise<readonly WakeTime[] | null>;
  wake(ids: readonly string[]): void;
  /** Resolves when the shard has loaded and committed these actors. */
  settled(ids: readonly string[]): Promise<void>;
}

const PAGE_SIZE = 256;

export class Waker {
  readonly #port: WakerPort;
  readonly #alarm: WallAlarm;
  readonly #times = new Map<string, number>();
  #through: WakeTime | "nothing" | "everything" = "nothing";
  #isReading = false;
  /** The page that is being read no longer follows `#through`. */
  #isPageStale = false;
  #postponed: PostponedWakes | undefined;
  #isStopped = false;

  constructor(port: WakerPort) {
    this.#port = port;
    this.#alarm = new WallAlarm(port.clock, () => this.#ring());
  }

  start(): void {
    this.#refill([]);
  }

  /** Takes the committed wake time of an actor. */
  set(id: string, wakeAtMs: number | null): void {
    if (this.#isStopped) return;
    this.#postponed?.delete(id);
    // A page that is being read may not show this commit (ZW1).
    if (wakeAtMs !== null && (this.#isReading || this.#covers({ id, wakeAtMs }))) {
      this.#times.set(id, wakeAtMs);
      this.#alarm.setBy(wakeAtMs);
      if (this.#times.size > 2 * PAGE_SIZE && !this.#isReading) this.#shrink();
    } else if (this.#times.delete(id)) this.#refill([]);
  }

  /** Takes a wake time that is later than the committed one, until the next `set`. */
  postpone(id: string, wakeAtMs: number): void {
    if (this.#isStopped) return;
    this.#postponed ??= new PostponedWakes({
      clock: this.#port.clock,
      wake: (ids) => this.#port.wake(ids),
      readAgain: () => this.#readAgain(),
    });
    this.#postponed.set(id, wakeAtMs);
  }

  stop(): void {
    this.#isStopped = true;
    this.#alarm.clear();
    this.#postponed?.stop();
  }

  #readAgain(): void {
    this.#through = "nothing";
    this.#times.clear();
    this.#isPageStale = true;
    this.#refill([]);
  }

  #covers(time: WakeTime): boolean {
    return typeof this.#through === "string"
      ? this.#through === "everything"
      : compareWakeTimes(time, this.#through) <= 0;
  }

  #sorted(untilMs: number): WakeTime[] {
    const times: WakeTime[] = [];
    for (const [id, wakeAtMs] of this.#times) if (wakeAtMs <= untilMs) times.push({ id, wakeAtMs });
    return times.toSorted(compareWakeTimes);
  }

  #shrink(): void {
    const times = this.#sorted(Infinity);
    this.#through = times[PAGE_SIZE - 1] as WakeTime;
    for (const { id } of times.slice(PAGE_SIZE)) this.#times.delete(id);
  }

  #ring(): void {
    const ids = this.#sorted(this.#port.clock.wallNow()).map(({ id }) => id);
    for (const id of ids) this.#times.delete(id);
    this.#arm();
    this.#port.wake(ids);
    this.#refill(ids);
  }

  #arm(): void {
    let earliestMs = Infinity;
    for (const atMs of this.#times.values()) earliestMs = Math.min(earliestMs, atMs);
    this.#alarm.setBy(earliestMs);
  }

  #refill(woken: readonly string[]): void {
    if (this.#times.size === 0 && this.#through !== "everything" && !this.#isReading) void this.#read(woken);
  }

  async #read(woken: readonly string[]): Promise<void> {
    this.#isReading = true;
    if (woken.length > 0) await this.#port.settled(woken);
    this.#isPageStale = false;
    const after = typeof this.#through === "string" ? {} : { after: this.#through };
    const page = await this.#port.read({ untilMs: Number.MAX_SAFE_INTEGER, limit: PAGE_SIZE, ...after });
    this.#isReading = false;
    if (page === null || this.#isStopped) return;
    if (this.#isPageStale) return await this.#read([]);
    this.#through = page[PAGE_SIZE - 1] ?? "everything";
    for (const { id, wakeAtMs } of page) if (!this.#times.has(id)) this.#times.set(id, wakeAtMs);
    for (const [id, wakeAtMs] of this.#times) if (!this.#covers({ id, wakeAtMs })) this.#times.delete(id);
    this.#arm();
    this.#refill([]);
  }
}
