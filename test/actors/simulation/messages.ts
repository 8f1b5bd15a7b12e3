/** The messages between actors that are committed, and are neither applied nor dead letters. */
import type { Journal } from "./journal.js";

interface Message {
  readonly op: string;
  /** Its receiver was deleted, and may have applied it in the same commit. */
  mayBeApplied: boolean;
  /** It is parked beside its receiver's row. If that receiver is deleted, later commits make it a dead letter. */
  isParked: boolean;
  /** It was parked for an actor that has been deleted. */
  isOrphan: boolean;
  mustBeGivenUp: boolean;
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
    this.#between(from, to).push({ op, mayBeApplied: false, isParked: false, isOrphan: false, mustBeGivenUp: false });
  }

  applied(from: string, to: string, op: string): void {
    const messages = this.#between(from, to);
    const place = messages.findIndex((message) => message.op === op || !message.mayBeApplied);
    if (messages[place]?.op !== op) {
      return this.#journal.violated("messages", `message ${op} was applied out of order, or was never committed`);
    }
    if (messages[place].isOrphan) this.#journal.violated("deletion", `message ${op} was meant for a deleted ${to}`);
    const passed = messages.splice(0, place + 1).slice(0, -1);
    messages.unshift(...passed.filter(({ isParked }) => isParked));
  }

  parked(from: string, to: string, op: string): void {
    const message = this.#between(from, to).find((each) => each.op === op);
    if (message !== undefined) message.isParked = true;
  }

  /** Returns whether the message was parked when its receiver was deleted. */
  givenUp(from: string, to: string, op: string): boolean {
    const messages = this.#between(from, to);
    const place = messages.findIndex((message) => message.op === op);
    const [message] = place >= 0 ? messages.splice(place, 1) : [];
    if (message === undefined) this.#journal.violated("messages", `dead letter ${op} was not in flight`);
    return message !== undefined && message.isParked && message.mayBeApplied;
  }

  /** `wasPaused` if the receiver cannot have applied anything in the commit that deleted it. */
  receiverDeleted(id: string, wasPaused: boolean): void {
    for (const { to, messages } of this.#channels.values()) {
      for (const message of to === id ? messages : []) {
        message.mustBeGivenUp ||= wasPaused && message.isParked && !message.mayBeApplied;
        message.mayBeApplied = true;
        message.isOrphan = message.isParked;
      }
    }
  }

  /** Describes a message that still has to arrive, or returns null. */
  missing(isPaused: (id: string) => boolean): string | null {
    for (const { from, to, messages } of this.#channels.values()) {
      const orphan = messages.find(({ mustBeGivenUp }) => mustBeGivenUp);
      if (orphan !== undefined) return `message ${orphan.op} was parked for a deleted ${to}, and is no dead letter`;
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
