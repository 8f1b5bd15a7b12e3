/** The sequenced messages of a channel that its peer has not acknowledged: consecutive numbers, oldest first. */
import type { Message } from "../protocol/messages.js";

export class Unacknowledged {
  #messages: Message[] = [];

  get size(): number {
    return this.#messages.length;
  }

  get oldest(): Message | null {
    return this.#messages[0] ?? null;
  }

  get latest(): Message | null {
    return this.#messages.at(-1) ?? null;
  }

  /** So many of the oldest, or all if there are fewer. */
  first(count: number): readonly Message[] {
    return this.#messages.slice(0, count);
  }

  /** The message with this number, which must be unacknowledged. */
  at(seq: number): Message {
    return this.#messages[seq - (this.#messages[0]?.seq ?? 0)] as Message;
  }

  /** Its number is the one after the latest. */
  push(message: Message): void {
    this.#messages.push(message);
  }

  /** Puts a message in place of the one that has its number, if that still waits. */
  replace(message: Message): void {
    const rank = message.seq - (this.#messages[0]?.seq ?? Infinity);
    if (rank >= 0 && rank < this.size) this.#messages[rank] = message;
  }

  /** Forgets everything up to this number; returns whether that was anything. */
  acknowledge(seq: number): boolean {
    const [oldest] = this.#messages;
    if (oldest === undefined || seq < oldest.seq) return false;
    this.#messages = this.#messages.slice(seq - oldest.seq + 1);
    return true;
  }

  clear(): void {
    this.#messages = [];
  }
}
