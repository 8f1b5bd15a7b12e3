/**
 * The wake times that a longer delay has moved beyond the stored ones. The storage does not have them, so that a host
 * with the former delay wakes these actors in time.
 *
 * Of too many times, the later half is dropped. When the first of those comes, the stored times are read again, and each
 * actor that is woken by them reports its time once more.
 */
import type { Clock } from "../../../base/time/clock.js";
import { WallAlarm } from "./wall-alarm.js";

interface PostponedPort {
  readonly clock: Clock;
  wake(ids: readonly string[]): void;
  readAgain(): void;
}

const TIMES_MAX = 20_000;
/** More actors that are due together are woken through the storage, a page at a time. */
const WOKEN_MAX = 512;

export class PostponedWakes {
  readonly #port: PostponedPort;
  readonly #alarm: WallAlarm;
  readonly #times = new Map<string, number>();
  #firstDroppedMs = Infinity;

  constructor(port: PostponedPort) {
    this.#port = port;
    this.#alarm = new WallAlarm(port.clock, () => this.#ring());
  }

  set(id: string, atMs: number): void {
    this.#times.set(id, atMs);
    this.#alarm.setBy(atMs);
    if (this.#times.size > TIMES_MAX) this.#dropLaterHalf();
  }

  delete(id: string): void {
    this.#times.delete(id);
  }

  stop(): void {
    this.#alarm.clear();
  }

  #dropLaterHalf(): void {
    const sorted = [...this.#times].toSorted(([, oneMs], [, otherMs]) => oneMs - otherMs);
    for (const [id, atMs] of sorted.slice(TIMES_MAX / 2)) {
      this.#times.delete(id);
      this.#firstDroppedMs = Math.min(this.#firstDroppedMs, atMs);
    }
  }

  #ring(): void {
    const nowMs = this.#port.clock.wallNow();
    const due: string[] = [];
    let nextMs = this.#firstDroppedMs;
    for (const [id, atMs] of this.#times) {
      if (atMs <= nowMs) due.push(id);
      else nextMs = Math.min(nextMs, atMs);
    }
    if (this.#firstDroppedMs <= nowMs || due.length > WOKEN_MAX) return this.#readAgain();
    for (const id of due) this.#times.delete(id);
    this.#alarm.setBy(nextMs);
    this.#port.wake(due);
  }

  #readAgain(): void {
    this.#times.clear();
    this.#firstDroppedMs = Infinity;
    this.#port.readAgain();
  }
}
