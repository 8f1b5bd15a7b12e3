/** The messages between actors that are committed, and are neither applied nor dead letters. */
import type { Journal } from "./journal.js";

interface Message {
  readonly op: string;
  /** Its receiver was deleted, and may have applied it in the same commit. */
  mayBeApplied: boolean;
}

interface Channel {
  readonly from: string;
  readonly to: string;
  readonly messages: Message[];
}

export class MessagesInFlight {
  readonly #channels = new Map<string, Channel>();
  readonly #journal: Journal;

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  sent(from: string, to: string, op: string): void {
    this.#between(from, to).push({ op, mayBeApplied: false });
  }

  applied(from: string, to: string, op: string): void {
    const messages = this.#between(from, to);
    const place = messages.findIndex((message) => message.op === op || !message.mayBeApplied);
    if (messages[place]?.op === op) messages.splice(0, place + 1);
    else this.#journal.violated("messages", `message ${op} was applied out of order, or was never committed`);
  }

  givenUp(from: string, to: string, op: string): void {
    const messages = this.#between(from, to);
    const place = messages.findIndex((message) => message.op === op);
    if (place >= 0) messages.splice(place, 1);
    else this.#journal.violated("messages", `dead letter ${op} was not in flight`);
  }

  receiverDeleted(id: string): void {
    for (const { to, messages } of this.#channels.values()) {
      if (to === id) for (const message of messages) message.mayBeApplied = true;
    }
  }

  /** Describes a message that still has to arrive, or returns null. */
  missing(isPaused: (id: string) => boolean): string | null {
    for (const { from, to, messages } of this.#channels.values()) {
      const message = messages.find(({ mayBeApplied }) => !mayBeApplied);
      if (message !== undefined && !isPaused(to)) return `message ${message.op} from ${from} to ${to} does not arrive`;
    }
    return null;
  }

  #between(from: string, to: string): Message[] {
    const channel = this.#channels.get(`${from} ${to}`) ?? { from, to, messages: [] };
    this.#channels.set(`${from} ${to}`, channel);
    return channel.messages;
  }
}
