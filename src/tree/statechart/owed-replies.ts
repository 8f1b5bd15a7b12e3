/** The questions that a running machine has taken, and has neither answered nor passed on. Its end refuses them. */
import { rememberLatest } from "../../base/remember-latest.js";
import { type RefusalCode, refusalTo, type Reply } from "../protocol/reply.js";

/** A machine may never reply. The askers of older questions then wait for their timeouts. */
const OWED_MAX = 10_000;

export class OwedReplies {
  readonly #send: (refusal: Reply) => void;
  /** By `replyTo`, oldest first. */
  readonly #owed = new Map<string, true>();

  constructor(send: (refusal: Reply) => void) {
    this.#send = send;
  }

  add(replyTo: string): void {
    rememberLatest(this.#owed, replyTo, true, OWED_MAX);
  }

  delete(replyTo: string): void {
    this.#owed.delete(replyTo);
  }

  refuse(replyTo: string, code: RefusalCode, why: string): void {
    if (this.#owed.delete(replyTo)) this.#send(refusalTo(replyTo, code, why));
  }

  refuseAll(why: string): void {
    for (const replyTo of this.#owed.keys()) this.refuse(replyTo, "ASK_FAILED", why);
  }
}
