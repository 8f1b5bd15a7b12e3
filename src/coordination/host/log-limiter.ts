/** Limits the log lines of one event: one per subject in a minute, and only for a few subjects. */
import type { Clock } from "../../base/time/clock.js";

const WINDOW_MS = 60_000;
const SUBJECTS_MAX = 20;

export class LogLimiter {
  readonly #clock: Clock;
  readonly #subjects = new Set<string>();
  #windowEndMs = -Infinity;
  #suppressed = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns null if the line must be left out, and otherwise how many were left out since the previous line. */
  admit(subject = ""): number | null {
    if (this.#clock.now() >= this.#windowEndMs) {
      this.#subjects.clear();
      this.#windowEndMs = this.#clock.now() + WINDOW_MS;
    }
    if (this.#subjects.has(subject) || this.#subjects.size >= SUBJECTS_MAX) {
      this.#suppressed += 1;
      return null;
    }
    const suppressed = this.#suppressed;
    this.#subjects.add(subject);
    this.#suppressed = 0;
    return suppressed;
  }
}
