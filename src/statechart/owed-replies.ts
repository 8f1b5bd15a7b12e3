/** The questions that a running machine has taken, and has neither answered nor passed on. Its end refuses them. */
import type { AnyEventObject } from "xstate";
import { rememberLatest } from "../base/remember-latest.js";
import { refusalOfIgnored, refusalTo, type Reply, replyToOf } from "../tree/protocol/reply.js";
import { machineNameOf, type Sender } from "./steps/step-marks.js";

/** A machine may never reply. The askers of older questions then wait for their timeouts. */
export const OWED_MAX = 10_000;

export class OwedReplies {
  readonly #send: (refusal: Reply) => void;
  /** By `replyTo`, oldest first: until when a stop waits for the reply. */
  readonly #owed = new Map<string, number>();

  constructor(send: (refusal: Reply) => void) {
    this.#send = send;
  }

  get replyTos(): string[] {
    return Array.from(this.#owed.keys());
  }

  add(replyTo: string): void {
    rememberLatest(this.#owed, replyTo, Infinity, OWED_MAX);
  }

  /** Notes when the asker gives up. Does nothing if the question is not owed. */
  limit(replyTo: string, untilMs: number): void {
    if (this.#owed.has(replyTo)) this.#owed.set(replyTo, untilMs);
  }

  isAwaited(nowMs: number): boolean {
    for (const untilMs of this.#owed.values()) if (untilMs > nowMs) return true;
    return false;
  }

  /** Returns a function after which no stop waits for the present questions. They are still refused at the end. */
  mark(): () => void {
    const present = this.replyTos;
    return () => present.forEach((replyTo) => this.limit(replyTo, -Infinity));
  }

  delete(replyTo: string): void {
    this.#owed.delete(replyTo);
  }

  /** Does nothing unless the event is a question. */
  refuseIgnored(event: AnyEventObject, sender: Sender | null): void {
    const replyTo = replyToOf(event) ?? "";
    if (this.#owed.delete(replyTo)) this.#send(refusalOfIgnored(replyTo, event.type, machineNameOf(sender)));
  }

  refuseAll(why: string): void {
    for (const replyTo of this.#owed.keys()) {
      this.#owed.delete(replyTo);
      this.#send(refusalTo(replyTo, "ASK_FAILED", why));
    }
  }
}
