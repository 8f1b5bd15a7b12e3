/**
 * Limits the requests in flight to one process, by number and by bytes. A burst waits here, where no attempt's time runs.
 * On a narrow link it would hold up the heartbeats, and a healthy process would be given up.
 *
 * A slow actor looks like a narrow link. So a full window that gets no answer sends its newest request as a probe, and
 * requests that a much later one has overtaken no longer count as bytes on the link.
 */
import { Footprint } from "../../../../machines/log/footprint.js";
import { LinkedSet } from "../../../base/linked-map.js";
import type { Clock, Timer } from "../../../base/time/clock.js";

/** Of the requests and their expected answers. The limit grows while answers are prompt, and shrinks while they are not. */
const LIMIT_MIN_BYTES = 262_144;
const LIMIT_MAX_BYTES = 16_777_216;
/** An answer is prompt if it takes at most this much longer than the fastest. */
const PROMPT_MS = 250;
/** If even the fastest answer takes longer, the cause is taken to be a queue, and not the distance. */
const ROUND_TRIP_MAX_MS = 400;
/** What probes may add to the link. */
const PROBE_BYTES_PER_MS = 256;
const FIRST_ANSWER_BYTES = 16_384;
/** What is left of the largest answer's size after each further answer. */
const ANSWER_DECAY = 0.75;

interface Waiting {
  start(): void;
  reject(error: unknown): void;
}

interface Sent {
  readonly bytes: number;
  readonly atMs: number;
}

export class CallWindow {
  readonly #clock: Clock;
  readonly #inFlightMax: number;
  readonly #onIdle: () => void;
  readonly #waiting = new LinkedSet<Waiting>();
  /** The requests that may occupy the link, the oldest first. */
  readonly #onLink = new LinkedSet<Sent>();
  #probeTimer: Timer | null = null;
  #fastestMs = Infinity;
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
      this.#scheduleProbe();
    });
  }

  async measure<Answer>(input: unknown, call: Promise<Answer>): Promise<Answer> {
    // One large event that waits for its actor must leave space for the others.
    const bytes = Math.min(contentBytesOf(input), LIMIT_MIN_BYTES / 2);
    const sent: Sent = { bytes, atMs: this.#clock.now() };
    this.#onLink.add(sent);
    this.#requestBytes += bytes;
    try {
      const answer = await call;
      const answerBytes = contentBytesOf(answer);
      this.#adapt(bytes + answerBytes, this.#clock.now() - sent.atMs);
      this.#releaseOvertaken(sent);
      this.#answerBytes = Math.max(answerBytes, (this.#answerBytes ?? 0) * ANSWER_DECAY);
      return answer;
    } finally {
      this.#release(sent);
    }
  }

  rejectWaiting(error: unknown): void {
    for (const waiting of this.#waiting) {
      this.#waiting.delete(waiting);
      waiting.reject(error);
    }
  }

  async #hold<Answer>(request: () => Promise<Answer>): Promise<Answer> {
    this.#inFlight++;
    try {
      return await request();
    } finally {
      this.#inFlight--;
      this.#cancelProbe();
      this.#admit();
      this.#scheduleProbe();
      if (this.#inFlight === 0) this.#onIdle();
    }
  }

  #release(sent: Sent): void {
    if (this.#onLink.delete(sent)) this.#requestBytes -= sent.bytes;
  }

  #releaseOvertaken(answered: Sent): void {
    for (const sent of this.#onLink) {
      if (answered.atMs - sent.atMs < PROMPT_MS / 2) return;
      this.#release(sent);
    }
  }

  #scheduleProbe(): void {
    if (this.#probeTimer !== null || !this.#waitsForBytes) return;
    const bytesOfOne = this.#expectedBytes / Math.max(1, this.#onLink.size);
    const delayMs = Math.max(PROMPT_MS, Math.ceil(bytesOfOne / PROBE_BYTES_PER_MS));
    this.#probeTimer = this.#clock.setTimeout(() => this.#probe(), delayMs);
  }

  #cancelProbe(): void {
    if (this.#probeTimer !== null) this.#clock.clearTimeout(this.#probeTimer);
    this.#probeTimer = null;
  }

  #probe(): void {
    this.#probeTimer = null;
    const newest = this.#waiting.last;
    if (newest === undefined) return;
    this.#waiting.delete(newest);
    newest.start();
    this.#scheduleProbe();
  }

  #adapt(bytes: number, tookMs: number): void {
    this.#fastestMs = Math.min(this.#fastestMs, tookMs);
    const roundTripMs = this.#fastestMs > ROUND_TRIP_MAX_MS ? 0 : this.#fastestMs;
    if (tookMs > roundTripMs + PROMPT_MS) this.#limitBytes = Math.max(LIMIT_MIN_BYTES, this.#limitBytes - bytes);
    else if (this.#waitsForBytes) this.#limitBytes = Math.min(LIMIT_MAX_BYTES, this.#limitBytes + bytes);
  }

  get #waitsForBytes(): boolean {
    return this.#waiting.size > 0 && this.#inFlight < this.#inFlightMax;
  }

  get #hasSpace(): boolean {
    return this.#inFlight === 0 || (this.#inFlight < this.#inFlightMax && !this.#isFull);
  }

  get #isFull(): boolean {
    return this.#expectedBytes >= this.#limitBytes;
  }

  get #expectedBytes(): number {
    return this.#requestBytes + this.#onLink.size * (this.#answerBytes ?? FIRST_ANSWER_BYTES);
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
