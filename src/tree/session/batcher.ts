/**
 * Batches the messages for one peer, so that many commands, or many results, leave in one frame. Each frame wakes the
 * server and the peer, which costs more than a message does.
 *
 * The _batch_ is the messages that wait to be written, in their order. A _frame_ is what the transport carries as one
 * message of its own. The batch leaves at one of three times:
 *
 * - **At once,** if the link is quiet: in a microtask, as soon as the running code has returned.
 * - **At the end of the event-loop iteration,** if the link is busy, because more messages are then likely to follow.
 * - **Early,** as soon as it is large, so that the peer works on it while we make the next one.
 *
 * Example: a loop sends 100 commands to an idle peer in another process. The first schedules a microtask. The 64th makes
 * the batch large, so 64 commands leave in one frame. The other 36 leave in a second frame after the loop.
 *
 * BAT1. Messages leave in the order in which they were added, and none waits for a timer.
 * BAT2. A batch leaves as one frame, unless `countForFrame` has to cut it.
 *
 * `Channel` and `LocalChannel` extend this class, so that an idle link needs no second object.
 */
import { endOfJob } from "../../base/time/batch.js";
import type { Clock } from "../../base/time/clock.js";
import { estimateBytes, FRAME_MESSAGES_MAX, FRAME_OVERHEAD_BYTES } from "../protocol/codec.js";
import type { Message } from "../protocol/messages.js";
import { bodyBytes } from "../protocol/parts.js";

/** A batch is large when it has half of the messages in flight, within these bounds. */
const LARGE_BATCH_MIN = 64;
const LARGE_BATCH_MAX = 256;
/** It is also large with one body of this size. A second one would make the frame's buffer grow, at both ends. */
const LARGE_BODY_BYTES = 49_152;

/** The batch of all idle links. Nothing is ever added to it. */
const EMPTY: Message[] = [];

export abstract class Batcher {
  #batch = EMPTY;
  #isFlushScheduled = false;
  #flushCallback: (() => void) | null = null;

  abstract get clock(): Clock;
  /** The number of messages that the peer has yet to acknowledge, those in the batch included. */
  protected abstract get inFlight(): number;
  /** Whether other calls over this link are unfinished. */
  protected abstract get hasOtherCalls(): boolean;
  /** Whether the peer can work while we do. If it cannot, an early batch gains nothing. */
  protected abstract get isPeerParallel(): boolean;
  /** The size of the largest frame that the transport carries. */
  protected abstract get frameBytesMax(): number;
  /** The bytes of users' data, such as inputs and results, that one frame may have. A slow link takes fewer. */
  protected abstract get bodyBytesMax(): number;
  /** Sends the messages as one frame. */
  protected abstract writeFrame(messages: readonly Message[]): void;

  protected get isBatchEmpty(): boolean {
    return this.#batch.length === 0;
  }

  /** Adds a message to the batch, and decides when the batch leaves. */
  protected addToBatch(message: Message): void {
    if (this.#batch === EMPTY) this.#batch = [message];
    else this.#batch.push(message);

    if (this.isBatchLarge || (bodyBytes(message) >= LARGE_BODY_BYTES && this.isPeerParallel)) this.flush();
    else if (!this.#isFlushScheduled) this.scheduleFlush();
  }

  /** Fast because: with one frame in each iteration, we and the peer would take turns to be idle (decision 29). */
  private get isBatchLarge(): boolean {
    const { length } = this.#batch;
    if (length < LARGE_BATCH_MIN || !this.isPeerParallel) return false;
    return length >= Math.min(LARGE_BATCH_MAX, Math.floor(this.inFlight / 2));
  }

  private scheduleFlush(): void {
    this.#isFlushScheduled = true;
    const isQuiet = this.inFlight <= 1 && !this.hasOtherCalls;
    // `endOfJob` calls `flush` in a microtask, and `defer` calls back at the end of the iteration.
    if (isQuiet) return endOfJob.add(this);
    this.#flushCallback ??= () => this.flush();
    this.clock.defer(this.#flushCallback);
  }

  /** Promises a call of `flush`, so that the messages that are added until then need not schedule one. */
  protected holdUntilFlush(): void {
    this.#isFlushScheduled = true;
  }

  /** Writes the batch now. */
  flush(): void {
    this.#isFlushScheduled = false;
    while (this.#batch.length > 0) this.writeFrame(this.take(this.countForFrame()));
  }

  protected discardBatch(): void {
    this.#batch = EMPTY;
  }

  /** Returns how many of the batch's first messages fit into one frame: at least one. */
  private countForFrame(): number {
    if (this.#batch.length === 1) return 1;
    const { frameBytesMax, bodyBytesMax } = this;
    const countMax = Math.min(this.#batch.length, FRAME_MESSAGES_MAX);
    let frameBytes = FRAME_OVERHEAD_BYTES;
    let allBodyBytes = 0;
    for (let count = 0; count < countMax; count++) {
      const message = this.#batch[count] as Message;
      const ownBodyBytes = bodyBytes(message);
      frameBytes += estimateBytes(message);
      allBodyBytes += ownBodyBytes;
      const fits = frameBytes <= frameBytesMax && (ownBodyBytes === 0 || allBodyBytes <= bodyBytesMax);
      if (!fits && count > 0) return count;
    }
    return countMax;
  }

  /** Removes the batch's first messages, and returns them. */
  private take(count: number): Message[] {
    const batch = this.#batch;
    if (count < batch.length) return batch.splice(0, count);
    this.#batch = EMPTY;
    return batch;
  }
}
