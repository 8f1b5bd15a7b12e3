/**
 * Follows the mailboxes of XState actors through their inspection events. XState names an event's sender only when the
 * event is queued, and does not say which event an actor was processing when it threw.
 */
import type { AnyEventObject, InspectionEvent } from "xstate";

export interface Mail {
  readonly event: AnyEventObject;
  readonly source: object | undefined;
}

export class Mailboxes {
  /** Null for an actor that has ended. */
  readonly #byActor = new WeakMap<object, Mail[] | null>();

  /** An actor processes `xstate.init` before the events that it got before its start. */
  add({ actorRef, event, sourceRef }: Extract<InspectionEvent, { type: "@xstate.event" }>): void {
    if (this.#byActor.get(actorRef) === null) return;
    const mails = this.#byActor.get(actorRef) ?? [];
    this.#byActor.set(actorRef, mails);
    if (event.type === "xstate.init") mails.unshift({ event, source: sourceRef });
    else mails.push({ event, source: sourceRef });
  }

  /** XState still reports the events for an actor that has ended, and nothing would ever take them. */
  close(actor: object): void {
    this.#byActor.set(actor, null);
  }

  /** The event that the actor is processing, if it was sent to it. */
  currentOf(actor: object): Mail | undefined {
    return this.#byActor.get(actor)?.[0];
  }

  /** Call this for each snapshot. Returns undefined for an event that nobody has sent, such as `xstate.stop`. */
  take(actor: object, event: AnyEventObject): Mail | undefined {
    const mails = this.#byActor.get(actor) ?? [];
    return mails.splice(0, mails.findIndex((mail) => mail.event === event) + 1).at(-1);
  }
}
