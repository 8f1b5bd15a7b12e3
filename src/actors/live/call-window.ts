/**
 * Limits the requests in flight to one replica, by number and by bytes. A burst waits here, where no attempt's time runs.
 * On a narrow link it would hold up the heartbeats, and a healthy replica would be given up.
 */
import { Footprint } from "../../../machines/log/footprint.js";

/** A replica takes that many with its default `concurrency`, beside its other work. */
const IN_FLIGHT_MAX = 256;
/** Of the requests and their expected answers. */
const BYTES_MAX = 262_144;
const FIRST_ANSWER_BYTES = 16_384;
/** What is left of the largest answer's size after each further answer. */
const ANSWER_DECAY = 0.75;

interface Waiting {
  start(): void;
  reject(error: unknown): void;
}

export class CallWindow {
  readonly #onIdle: () => void;
  readonly #waiting = new Set<Waiting>();
  #inFlight = 0;
  #requestBytes = 0;
  #answerBytes: number | null = null;

  constructor(onIdle: () => void) {
    this.#onIdle = onIdle;
  }

  /** Runs `request` in its turn. It must pass its call to `measure` before it awaits anything. */
  run<Answer>(request: () => Promise<Answer>): Promise<Answer> {
    return new Promise((resolve, reject) => {
      this.#waiting.add({ start: () => resolve(this.#hold(request)), reject });
      this.#admit();
    });
  }

  async measure<Answer>(input: unknown, call: Promise<Answer>): Promise<Answer> {
    // One large event that waits for its actor must leave space for the others.
    const bytes = Math.min(contentBytesOf(input), BYTES_MAX / 2);
    this.#requestBytes += bytes;
    try {
      const answer = await call;
      this.#answerBytes = Math.max(contentBytesOf(answer), (this.#answerBytes ?? 0) * ANSWER_DECAY);
      return answer;
    } finally {
      this.#requestBytes -= bytes;
    }
  }

  rejectWaiting(error: unknown): void {
    for (const waiting of this.#waiting) waiting.reject(error);
    this.#waiting.clear();
  }

  async #hold<Answer>(request: () => Promise<Answer>): Promise<Answer> {
    this.#inFlight++;
    try {
      return await request();
    } finally {
      this.#inFlight--;
      this.#admit();
      if (this.#inFlight === 0) this.#onIdle();
    }
  }

  #admit(): void {
    for (const next of this.#waiting) {
      const bytes = this.#requestBytes + this.#inFlight * (this.#answerBytes ?? FIRST_ANSWER_BYTES);
      if (this.#inFlight >= IN_FLIGHT_MAX || (this.#inFlight > 0 && bytes >= BYTES_MAX)) return;
      this.#waiting.delete(next);
      next.start();
    }
  }
}

function contentBytesOf(message: unknown): number {
  const footprint = new Footprint();
  footprint.replace("", undefined, message);
  return footprint.contentBytes;
}
