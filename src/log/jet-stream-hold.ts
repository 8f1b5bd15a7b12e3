/**
 * Lets a backup pause the writers of a stream for a moment, so that it finds all logs of an application at rest.
 *
 * The backup appends a _hold_ and then a _release_ to the stream, so the writers need no further subscription. Neither is
 * a log record, and every release skips both. A hold ends by itself, in case the backup has died.
 */
import type { Clock, Timer } from "../base/time/clock.js";

export const HOLD: Uint8Array = Buffer.from("fractal-tree hold 1");
export const RELEASE: Uint8Array = Buffer.from("fractal-tree release 1");

/** A leader whose records are late for much longer would be suspected. */
const SHARE_OF_SILENCE = 1 / 6;
const HOLD_MAX_MS = 1_000;

/** Call `read` for each new message of the stream, and `keeps` before each write. */
export class WriteHold {
  readonly #clock: Clock;
  readonly #limitMs: number;
  readonly #write: (record: Uint8Array) => void;
  readonly #kept: Uint8Array[] = [];
  /** Null unless writes are held. */
  #timer: Timer | null = null;

  constructor(clock: Clock, silenceMs: number, write: (record: Uint8Array) => void) {
    this.#clock = clock;
    this.#limitMs = Math.min(HOLD_MAX_MS, silenceMs * SHARE_OF_SILENCE);
    this.#write = write;
  }

  read(bytes: Uint8Array): void {
    if (isSame(bytes, HOLD)) this.#timer ??= this.#clock.setTimeout(() => this.release(), this.#limitMs);
    else if (isSame(bytes, RELEASE)) this.release();
  }

  /** Returns true if the record has to wait. It is then written at the release. */
  keeps(record: Uint8Array): boolean {
    if (this.#timer === null || record === RELEASE) return false;
    this.#kept.push(record);
    return true;
  }

  release(): void {
    if (this.#timer === null) return;
    this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
    for (const record of this.#kept.splice(0)) this.#write(record);
  }
}

function isSame(bytes: Uint8Array, mark: Uint8Array): boolean {
  return bytes.length === mark.length && Buffer.compare(bytes, mark) === 0;
}
