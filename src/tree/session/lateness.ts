/**
 * How late frames come: what their sender wrote long ago may have lain in a buffer while nothing got through.
 *
 * No two clocks are compared, but how long two frames took: what a frame took longer than the fastest of those before it is
 * its lateness. Only the latest few seconds count. So clocks that drift do no harm, nor does for longer one that stood still,
 * as that of a paused virtual machine does; but what came before an outage is known when it ends.
 */
import type { CommandRun, Message, StatusCall, StatusRequest, UnknownMessage } from "../protocol/messages.js";
import { isPart } from "../protocol/parts.js";
import { isEvents } from "../protocol/post.js";

/** So long the fastest frame counts; twice as long at most, but for the first frame after a silence. */
const FASTEST_COUNTS_MS = 2_000;
/** Less is what any busy process or server brings about, milliseconds. */
const LATENESS_MIN_MS = 20;

export class Lateness {
  /** Differences between the sender's clock and ours at arrival: the least since `#sinceMs`, and of the time before. */
  #leastMs = Infinity;
  #formerMs = Infinity;
  #sinceMs = -Infinity;

  /** Of a frame that was written at a time of its sender's clock and arrives at one of ours; 0 for what is usual. */
  of(writtenAtMs: number, heardAtMs: number): number {
    const tookMs = heardAtMs - writtenAtMs;
    if (heardAtMs - this.#sinceMs > FASTEST_COUNTS_MS) {
      this.#formerMs = this.#leastMs;
      this.#leastMs = tookMs;
      this.#sinceMs = heardAtMs;
    }
    this.#leastMs = Math.min(this.#leastMs, tookMs);
    const lateMs = tookMs - Math.min(this.#leastMs, this.#formerMs);
    return lateMs < LATENESS_MIN_MS ? 0 : lateMs;
  }
}

/** A time as frames tell it; undefined for one that they cannot, since a user's clock may say anything. */
export function asWritten(nowMs: number): number | undefined {
  const writtenAtMs = Math.trunc(nowMs);
  return writtenAtMs >= 0 && Number.isSafeInteger(writtenAtMs) ? writtenAtMs : undefined;
}

/** Whether somebody waits for what the message brings about, and may give up. */
export function isCall(message: Message | UnknownMessage): message is CommandRun | StatusRequest | StatusCall {
  const { kind } = message;
  return kind === "command.run" || kind === "status.request" || kind === "status.call";
}

/** Whether the message says how much time is left, which would be wrong if it were sent late. */
export function isTimed(message: Message): boolean {
  return isCall(message) || isPart(message) || isEvents(message);
}

/**
 * The message as it is after it was delayed: its caller has that much less patience left. What was handed over within a thread
 * tells by itself what is left now.
 */
export function delayed(message: Message | UnknownMessage, lateMs: number): Message | UnknownMessage {
  if (lateMs === 0) return message;
  if (isPart(message)) return { ...message, ageMs: message.ageMs + lateMs };
  if (isEvents(message) && Object.hasOwn(message, "waitMs"))
    return { ...message, waitMs: Math.max(0, message.waitMs - lateMs) };
  if (!isCall(message) || !Object.hasOwn(message, "deadlineMs")) return message;
  return { ...message, deadlineMs: Math.max(0, message.deadlineMs - lateMs) };
}
