/** A transport behind a link of limited bandwidth: messages queue in each direction, as they do in a socket. */
import type { Clock, Transport } from "../../../src/index.js";

export function slowLink(inner: Transport, clock: Clock, bytesPerMs: number): Transport {
  const direction = () => {
    let freeAtMs = 0;
    return (bytes: number, deliver: () => void): void => {
      freeAtMs = Math.max(freeAtMs, clock.now()) + bytes / bytesPerMs;
      clock.setTimeout(deliver, freeAtMs - clock.now());
    };
  };
  const [up, down] = [direction(), direction()];
  return {
    ...withTree(inner, inner.tree),
    publish: (subject, payload, options) => {
      const copy = payload.slice();
      up(copy.length, () => inner.publish(subject, copy, options));
    },
    subscribe: (subject, listener) =>
      inner.subscribe(subject, (payload, received) => down(payload.length, () => listener(payload, received))),
  };
}

/** The same connection, used by another tree. */
export function withTree(inner: Transport, tree: string): Transport {
  return {
    namespace: inner.namespace,
    tree,
    maxPayloadBytes: inner.maxPayloadBytes,
    connected: true,
    publish: (subject, payload, options) => inner.publish(subject, payload, options),
    subscribe: (subject, listener) => inner.subscribe(subject, listener),
    onConnection: (listener) => inner.onConnection(listener),
    close: () => inner.close(),
  };
}
