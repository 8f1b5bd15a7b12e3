/**
 * Sizes frames, and the bytes in flight, by what the peer has recently acknowledged in a quarter of a second.
 *
 * A slow link therefore holds a short queue, and heartbeats and other sessions get through. On a fast link the limits
 * grow with each round trip, and soon limit nothing. They also grow for a peer that is only distant or busy, because its
 * acknowledgements come in bursts. After a pause, frames are small again, but the window keeps its size: a large
 * message then takes no extra round trip, and its parts still arrive if the link has become slow.
 */
import { type Clock, NEVER_MS } from "../../base/time/clock.js";
import { PART_CHUNK_BYTES } from "../protocol/parts.js";
import { SMALL_BODY_BYTES } from "./loss-repair.js";

const RATE_SAMPLE_MS = 250;
/** After so long without a sample, the link may have become slower. */
const RATE_VALID_MS = 10_000;
const WINDOW_FRAMES = 3;
/** Lets a first call of 255 kB cross in one trip. At 256 kbit/s, that queue lasts less than the default `deadMs`. */
const ASSUMED_CAPACITY_BYTES = 85_000;

export class SendWindow {
  /** Bytes of bodies that were sent and are not acknowledged. */
  bytesInFlight = 0;
  readonly #clock: Clock;
  #sampleAtMs = NEVER_MS;
  #sampleBytes = 0;
  #previousBytes = 0;
  /** The largest sample since one was limited by the link, and not by what there was to send. */
  #capacityBytes = 0;
  #assumedBytes = ASSUMED_CAPACITY_BYTES;
  #isBacklogged = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The bytes of bodies that one frame may have. */
  get frameBytes(): number {
    if (this.#clock.now() - this.#sampleAtMs > RATE_VALID_MS) return PART_CHUNK_BYTES;
    return Math.max(PART_CHUNK_BYTES, this.#sampleBytes, this.#previousBytes);
  }

  /** Whether a message with a body of this size may be sent now. */
  admits(bytes: number): boolean {
    if (bytes <= SMALL_BODY_BYTES) return true;
    return this.bytesInFlight < WINDOW_FRAMES * Math.max(this.frameBytes, this.#capacityBytes, this.#assumedBytes);
  }

  /** Uses only the measured capacity from now on. */
  assumeNothing(): void {
    this.#assumedBytes = 0;
  }

  acknowledged(bytes: number): void {
    this.bytesInFlight -= bytes;
    if (bytes <= SMALL_BODY_BYTES) return;
    const nowMs = this.#clock.now();
    const ageMs = nowMs - this.#sampleAtMs;
    if (ageMs > RATE_SAMPLE_MS) {
      this.#previousBytes = ageMs > RATE_VALID_MS ? 0 : this.#sampleBytes;
      if (this.#isBacklogged) {
        this.#capacityBytes = this.#sampleBytes;
        this.assumeNothing();
      }
      this.#sampleBytes = 0;
      this.#sampleAtMs = nowMs;
    }
    this.#sampleBytes += bytes;
    this.#capacityBytes = Math.max(this.#capacityBytes, this.#sampleBytes);
    this.#isBacklogged = this.bytesInFlight >= PART_CHUNK_BYTES;
  }
}
