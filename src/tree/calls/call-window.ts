/**
 * Limits the requests in flight to one process, by number and by bytes. A burst waits here, where no attempt's time runs.
 * On a narrow link it would hold up the heartbeats, and a healthy process would be given up.
 */
import { Footprint } from "../../../machines/log/footprint.js";
import type { Clock } from "../../base/time/clock.js";

/** Of the requests and their expected answers. The limit grows while answers are prompt, and shrinks while they are not. */
const LIMIT_MIN_BYTES = 262_144;
const LIMIT_MAX_BYTES = 16_777_216;
const PROMPT_MS = 250;
const FIRST_ANSWER_BYTES = 16_384;
/** What is left of the largest answer's size after each further answer. */
const ANSWER_DECAY = 0.75;

interface Waiting {
  start(): void;
  reject(error: unknown): void;
}

export class CallWindow {
  readonly #clock: Clock;
  readonly #inFlightMax: number;
  readonly #onIdle: () => void;
  readonly #waiting = new Set<Waiting>();
  #inFlight = 0;
  #limitBytes = LIMIT_MIN_BYTES;
  #requestBytes = 0;
  #answerBytes: number | null = null;

  /** Discard the window at `onIdle`, because the next burst may have other sizes. */
  constructor(clock: Clock, inFlightMax: number, onIdle: () => void) {
    this.#clock = clock;
    this.#inFlightMax = inFlightMax;
    this.#onIdle = onIdle;
  }

  /** Runs `request` in its turn. It must pass its call to `measure` before it awaits anything. */
  run<Answer>(request: () => Promise<Answer>): Promise<Answer> {
    if (this.#waiting.size === 0 && this.#hasSpace) return this.#hold(request);
    return new Promise((resolve, reject) => {
      this.#waiting.add({ start: () => resolve(this.#hold(request)), reject });
    });
  }

  async measure<Answer>(input: unknown, call: Promise<Answer>): Promise<Answer> {
    // One large event that waits for its actor must leave space for the others.
    const bytes = Math.min(contentBytesOf(input), LIMIT_MIN_BYTES / 2);
    const sentAtMs = this.#clock.now();
    this.#requestBytes += bytes;
    try {
      const answer = await call;
      const answerBytes = contentBytesOf(answer);
      this.#adapt(bytes + answerBytes, this.#clock.now() - sentAtMs);
      this.#answerBytes = Math.max(answerBytes, (this.#answerBytes ?? 0) * ANSWER_DECAY);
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

  #adapt(bytes: number, tookMs: number): void {
    if (tookMs > PROMPT_MS) this.#limitBytes = Math.max(LIMIT_MIN_BYTES, this.#limitBytes - bytes);
    else if (this.#isFull) this.#limitBytes = Math.min(LIMIT_MAX_BYTES, this.#limitBytes + bytes);
  }

  get #hasSpace(): boolean {
    return this.#inFlight === 0 || (this.#inFlight < this.#inFlightMax && !this.#isFull);
  }

  get #isFull(): boolean {
    return this.#requestBytes + this.#inFlight * (this.#answerBytes ?? FIRST_ANSWER_BYTES) >= this.#limitBytes;
  }

  #admit(): void {
    for (const next of this.#waiting) {
      if (!this.#hasSpace) return;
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
