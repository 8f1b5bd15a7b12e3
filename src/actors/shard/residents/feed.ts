/** Tells the subscribers of an actor of its committed revisions, and of a pause or its end. */
import type { AnyEventObject } from "xstate";
import { callUser, surface, toError } from "../../../base/mishaps.js";
import { decodePayload, encodePayload } from "../../../tree/protocol/payloads/payload.js";
import type { ActorChange } from "../../kind/views.js";
import type { ShardContext } from "../context.js";
import type { ActorRecord } from "../steps/record.js";
import { viewOf } from "../views.js";

type Listener = (change: ActorChange | null) => void;

export class Feed {
  readonly #context: ShardContext;
  readonly #listeners = new Map<string, Set<Listener>>();

  constructor(context: ShardContext) {
    this.#context = context;
  }

  subscribe(id: string, listener: Listener): () => void {
    const listeners = this.#listeners.get(id) ?? new Set();
    this.#listeners.set(id, listeners.add(listener));
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(id);
    };
  }

  publish(id: string, record: ActorRecord | null, emitted: readonly AnyEventObject[]): void {
    if (record !== null && emitted.length > 0) this.#keep(record, emitted);
    const listeners = this.#listeners.get(id);
    if (listeners === undefined) return;
    const change = record && { ...viewOf(record), emitted: emitted.flatMap((event) => this.#copyOf(id, event)) };
    for (const listener of Array.from(listeners)) callUser(listener, change, surface);
  }

  /** A page may listen already, although its subscription has not arrived yet. */
  #keep({ id, createdAtMs, revision, updatedAtMs: atMs }: ActorRecord, emitted: readonly AnyEventObject[]): void {
    try {
      this.#context.streams.keep(id, { createdAtMs, revision, atMs }, emitted);
    } catch {
      const sendable = emitted.filter(isSendable);
      if (sendable.length > 0) this.#context.streams.keep(id, { createdAtMs, revision, atMs }, sendable);
    }
  }

  /** Subscribers are in other processes, so an event that cannot be sent is left out. */
  #copyOf(id: string, event: AnyEventObject): AnyEventObject[] {
    try {
      return [decodePayload(encodePayload(event, "the event"), "the event") as AnyEventObject];
    } catch (thrown) {
      const fields = { kind: this.#context.kind.name, id, action: "emit", err: toError(thrown) };
      this.#context.logger.error(
        { event: "actor.actionFailed", ...fields },
        "an emitted event cannot be sent to watchers and was dropped; emit only plain data",
      );
      return [];
    }
  }
}

/** An item of a stream holds an event two levels deep. */
function isSendable(event: AnyEventObject): boolean {
  try {
    encodePayload({ emitted: [event] }, "the event");
    return true;
  } catch {
    return false;
  }
}
