/**
 * Answers that may have been lost with their session. The caller then sends the call again in its next session, and the
 * call must not run twice. The usual memory of outcomes cannot promise that, because other callers push outcomes out of it:
 * a busy root forgets an outcome long before a client that was cut off returns.
 *
 * Only the end of a session adds to this memory, and only `outcomesMaxBytes` bounds it.
 */
import type { Message } from "../protocol/messages.js";
import { type Outcome, outcomeIn } from "./call.js";
import { RelayMemory } from "./relay-memory.js";

/** Where a relayed command went. Its answer does not say, and a user may give one id to several nodes. */
const targets = new WeakMap<Message, string>();

export function noteTarget(answer: Message, target: string): void {
  targets.set(answer, target);
}

export class LostAnswers {
  #memory: RelayMemory | null = null;
  readonly #bytesMax: number;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Keeps the answers that `peer` has not acknowledged. `peer` is a child's id, or empty for the parent. */
  keep(peer: string, { unacknowledged }: { readonly unacknowledged: readonly Message[] }): void {
    for (const message of unacknowledged) {
      if (message.kind !== "complete.command" && message.kind !== "error.command" && message.kind !== "command.reply")
        continue;
      const id = message.kind === "command.reply" ? message.requestId : message.commandId;
      const outcome = outcomeIn(message);
      if (outcome !== null) this.note(peer, id, outcome, targets.get(message));
    }
  }

  /** Keeps the outcome of a call whose session ended while it was in flight. */
  note(peer: string, id: string, outcome: Outcome, target = ""): void {
    (this.#memory ??= new RelayMemory(Infinity, this.#bytesMax)).note(`${peer}/${id}`, outcome, "", target);
  }

  /** Call it for every call that arrives, as for `RelayMemory.recall`. */
  recall(peer: string, id: string, session: number | string, target = ""): Outcome | undefined {
    return this.#memory?.recall(`${peer}/${id}`, session, target);
  }
}
