/**
 * Tells a queue inside one operation's handlers from long polls and a hung dependency. All three make calls time out,
 * but running fewer handlers helps only the queue.
 *
 * An _answer_ is a success before the deadline. The _rate_ is how fast the operation answers: by Little's law, the
 * handlers that ran when an answered one started, divided by its duration.
 *
 * OLD1. A queue serves in order, so a handler that a younger one has overtaken did not wait in one.
 * OLD2. A queue holds more handlers than the rate finishes in a timeout. The handlers of long polls, or of a dependency
 *       that hangs under its usual load, are no more than that.
 * OLD3. A queue makes the answers slow before it stops them. After quick answers, it must hold several times as many.
 */

/** A handler's place among those of its operation. */
export interface Place {
  /** Counts the operation's handlers in the order of their start. */
  readonly number: number;
  /** The handlers that ran at its start, including itself. */
  readonly running: number;
}

/** The means follow about this many answers. */
const SAMPLES_MAX = 8;
/** An answer is quick up to this share of the timeout. */
const QUICK_SHARE = 0.8;
const EXCESS_AFTER_QUICK = 2.5;
/** One call changes the usual timeout by at most this factor, so that it follows the median. */
const TIMEOUT_STEP = 1.1;

export class OperationLoad {
  running = 0;
  /** The number of the youngest handler. */
  started = 0;
  usualTimeoutMs = 0;
  /** The mean duration of the answers. */
  meanMs = 0;
  #meanRunning = 0;
  #samples = 0;
  #latestMs = 0;
  #youngestAnswered: Place = { number: 0, running: 0 };

  /** Answers in a millisecond. */
  get rate(): number {
    return this.#meanRunning / Math.max(1, this.meanMs);
  }

  get wasQuick(): boolean {
    return Math.max(this.meanMs, this.#latestMs) <= QUICK_SHARE * this.usualTimeoutMs;
  }

  followTimeout(timeoutMs: number): void {
    const usualMs = this.usualTimeoutMs || timeoutMs;
    this.usualTimeoutMs = Math.min(usualMs * TIMEOUT_STEP, Math.max(usualMs / TIMEOUT_STEP, timeoutMs));
  }

  /** Lets the next answer replace the means. */
  restartMeans(): void {
    this.#samples = 0;
  }

  answered(place: Place, ranMs: number): void {
    this.#samples = Math.min(this.#samples + 1, SAMPLES_MAX);
    this.#meanRunning += (place.running - this.#meanRunning) / this.#samples;
    this.meanMs += (ranMs - this.meanMs) / this.#samples;
    this.#latestMs = ranMs;
    if (place.number > this.#youngestAnswered.number) this.#youngestAnswered = place;
  }

  /** Whether a queue can explain why this handler was not answered. An operation that has never answered shows none. */
  mayHaveQueued({ number }: Place): boolean {
    return this.#youngestAnswered.number > 0 && number > this.#youngestAnswered.number; // OLD1
  }

  /** The handlers beside a lost one that had `hadMs`, as a multiple of the number that shows a queue. */
  excess(hadMs: number): number {
    // Of polls that start together, only the youngest has seen how many they are.
    const rate = Math.max(this.#meanRunning, this.#youngestAnswered.running) / Math.max(1, this.meanMs);
    const finished = rate * Math.max(hadMs, this.usualTimeoutMs); // OLD2
    return (this.running - 1) / (this.wasQuick ? EXCESS_AFTER_QUICK * finished : finished); // OLD3
  }
}
