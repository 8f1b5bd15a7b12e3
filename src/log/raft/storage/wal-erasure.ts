/**
 * Decides when a member rewrites its write-ahead log to get rid of erased records. Commits wait during a rewrite, so the
 * longer the file is, the more erasures share one.
 */
import { Alarm } from "../../../base/time/alarm.js";
import type { Clock } from "../../../base/time/clock.js";

export interface WalErasurePort {
  readonly clock: Clock;
  /** The length of the file, in bytes. */
  length(): number;
  rewrite(): void;
}

/** How long an erasure waits for those of other logs: a millisecond for this many bytes of the file. */
const GATHER_BYTES_PER_MS = 10_000;
const GATHER_MAX_MS = 30_000;
/** How long the file rests after a rewrite. */
const REST_BYTES_PER_MS = 50;
const REST_MAX_MS = 6 * 3_600_000;
/** How long it rests at least after a rewrite that has failed. */
const RETRY_MS = 60_000;
/** A longer file is left to the next start, so that a stop stays quick. */
const CLOSING_BYTES_MAX = 16_777_216;

export class WalErasure {
  readonly #port: WalErasurePort;
  readonly #alarm: Alarm;
  #isWanted = false;
  #restEndMs = -Infinity;

  constructor(port: WalErasurePort) {
    this.#port = port;
    this.#alarm = new Alarm({ clock: port.clock, wake: (nowMs) => this.#rewrite(nowMs) });
  }

  /** Call it when a log has erased records. */
  request(): void {
    const gatherMs = Math.min(this.#port.length() / GATHER_BYTES_PER_MS, GATHER_MAX_MS);
    this.#isWanted = true;
    this.#alarm.coverUntil(Math.max(this.#port.clock.now() + gatherMs, this.#restEndMs));
  }

  /** Call it when a rewrite has failed. */
  retry(): void {
    this.#restEndMs = Math.max(this.#restEndMs, this.#port.clock.now() + RETRY_MS);
    this.request();
  }

  /** Call it before a clean stop. */
  flush(): void {
    if (this.#isWanted && this.#port.length() <= CLOSING_BYTES_MAX) this.#rewrite(this.#port.clock.now());
  }

  stop(): void {
    this.#alarm.stop();
  }

  #rewrite(nowMs: number): number {
    this.#isWanted = false;
    this.#restEndMs = nowMs + Math.min(this.#port.length() / REST_BYTES_PER_MS, REST_MAX_MS);
    this.#port.rewrite();
    return Infinity;
  }
}
