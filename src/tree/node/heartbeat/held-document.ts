/**
 * Keeps the parent's latest document from a node while its process may have been replaced (LSC8 in held-work.ts).
 * Otherwise a supervisor that has paused would go on steering its child, beside its successor.
 */
import type { SyncFull } from "../../protocol/messages.js";
import type { LeaseChain } from "./lease-chain.js";

export class HeldDocument {
  /** The latest message that has a document. */
  #whole: SyncFull | null = null;
  /** A later message, which only gives that document a new version. */
  #unchanged: SyncFull | null = null;
  /** Ends the wait, and forgets the document. */
  readonly cancel: () => void;

  /** Calls `release` once, with the messages in their order, when the chain's verdict may have changed. */
  constructor(chain: LeaseChain, release: (messages: readonly SyncFull[]) => void) {
    this.cancel = chain.whenResumed(() => release([this.#whole, this.#unchanged].filter((each) => each !== null)));
  }

  add(message: SyncFull): void {
    const copy = { ...message, document: new Uint8Array(message.document) };
    const isWhole = (message.unchangedSince ?? 0) === 0;
    if (isWhole) this.#whole = copy;
    this.#unchanged = isWhole ? null : copy;
  }
}
