/**
 * Tells the library's own transports from those that a user has written or wrapped. Only the former may be bypassed within
 * a thread, because a user's transport may count, record or drop messages. A transport on a user's NATS connection is
 * not the library's own either.
 */

type Methods = Readonly<Record<"publish" | "subscribe", unknown>>;

const originals = new WeakMap<Methods, Methods>();

export function markAsOwn(transport: Methods): void {
  const { publish, subscribe } = transport;
  originals.set(transport, { publish, subscribe });
}

/** False also while a method is replaced, as by a test's spy. */
export function isOwn(transport: Methods): boolean {
  const original = originals.get(transport);
  return original?.publish === transport.publish && original?.subscribe === transport.subscribe;
}
