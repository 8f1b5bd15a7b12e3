/** A plain child knows only standard MessagePack, so it gets ordinary bytes in place of a `Buffer`. */
import type { Message } from "../../protocol/messages.js";
import { type Payload, withPlainBytes } from "../../protocol/payloads/payload.js";

/** The fields that hold a payload in the messages to a child. */
const PAYLOAD_FIELDS = ["input", "document", "output", "details"] as const;

interface Link {
  readonly channel: { readonly isFullPeer: boolean } | null;
}

export function forPlainChild(message: Message): Message {
  const changed = new Map<PropertyKey, Uint8Array>();
  for (const field of PAYLOAD_FIELDS) {
    const payload: unknown = Reflect.get(message, field);
    const plain = payload instanceof Uint8Array ? withPlainBytes(payload) : payload;
    if (plain !== payload) changed.set(field, plain as Uint8Array);
  }
  if (changed.size === 0) return message;
  // No copy, because a command computes its time left whenever it is written.
  return new Proxy(message, { get: (target, field): unknown => changed.get(field) ?? Reflect.get(target, field) });
}

/** Whether one broadcast of the payload suits all these children. */
export function suitsAll(links: readonly Link[], readPayload: () => Payload): boolean {
  if (links.every(({ channel }) => channel?.isFullPeer !== false)) return true;
  const payload = readPayload();
  return !(payload instanceof Uint8Array) || withPlainBytes(payload) === payload;
}
