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

const subscriberChecks = new WeakMap<Methods, (subject: string) => boolean | undefined>();

/** For a simulated transport, which knows its subscribers at once. A real one learns of them after a round trip. */
export function setSubscriberCheck(transport: Methods, check: (subject: string) => boolean | undefined): void {
  subscriberChecks.set(transport, check);
}

/** Whether a process subscribes to exactly this subject or pattern; undefined if the transport cannot tell at once. */
export function hasSubscriber(transport: Methods, subject: string): boolean | undefined {
  return subscriberChecks.get(transport)?.(subject);
}
