/** The sequenced messages of a channel that its peer has not acknowledged: consecutive numbers, oldest first. */
import type { Message } from "../protocol/messages.js";

export class Unacknowledged {
  /** The places before `#start` are empty. They go once they are half of all, so an acknowledgement copies little. */
  #messages: (Message | null)[] = [];
  #start = 0;

  get size(): number {
    return this.#messages.length - this.#start;
  }

  get oldest(): Message | null {
    return this.#messages[this.#start] ?? null;
  }

  get latest(): Message | null {
    return this.#messages.at(-1) ?? null;
  }

  /** So many of the oldest, or all if there are fewer. */
  first(count: number): readonly Message[] {
    return this.#messages.slice(this.#start, this.#start + count) as Message[];
  }

  /** The message with this number, which must be unacknowledged. */
  at(seq: number): Message {
    return this.#messages[this.#start + seq - (this.oldest?.seq ?? 0)] as Message;
  }

  /** Its number is the one after the latest. */
  push(message: Message): void {
    this.#messages.push(message);
  }

  /** Puts a message in place of the one that has its number, if that still waits. */
  replace(message: Message): void {
    const rank = message.seq - (this.oldest?.seq ?? Infinity);
    if (rank >= 0 && rank < this.size) this.#messages[this.#start + rank] = message;
  }

  /** Forgets everything up to this number; returns whether that was anything. */
  acknowledge(seq: number): boolean {
    const { oldest } = this;
    if (oldest === null || seq < oldest.seq) return false;
    const start = this.#start + seq - oldest.seq + 1;
    if (2 * start < this.#messages.length) {
      this.#messages.fill(null, this.#start, start);
      this.#start = start;
    } else {
      this.#messages = this.#messages.slice(start);
      this.#start = 0;
    }
    return true;
  }

  clear(): void {
    this.#messages = [];
    this.#start = 0;
  }
}
