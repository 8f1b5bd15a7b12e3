/**
 * A node's own connection to a broker that others share, which can be cut as if the node's process had been killed:
 * nothing gets through in either direction any more, nobody is told, and the node itself notices nothing.
 */
import type { MessageListener, PublishOptions, Subscription, Transport } from "../../index.js";

export class SeverableTransport implements Transport {
  readonly namespace: string;
  readonly tree: string;
  readonly maxPayloadBytes: number;
  readonly #broker: Transport;
  #isSevered = false;

  constructor(broker: Transport) {
    this.#broker = broker;
    this.namespace = broker.namespace;
    this.tree = broker.tree;
    this.maxPayloadBytes = broker.maxPayloadBytes;
  }

  get connected(): boolean {
    return this.#broker.connected;
  }

  publish(subject: string, payload: Uint8Array, options?: PublishOptions): void {
    if (!this.#isSevered) this.#broker.publish(subject, payload, options);
  }

  subscribe(subject: string, listener: MessageListener): Subscription {
    return this.#broker.subscribe(subject, (payload, from) => (this.#isSevered ? undefined : listener(payload, from)));
  }

  onConnection(listener: (connected: boolean) => void): Subscription {
    return this.#broker.onConnection((connected) => (this.#isSevered ? undefined : listener(connected)));
  }

  /** Drops everything in both directions from now on, silently. */
  sever(): void {
    this.#isSevered = true;
  }

  /** The broker stays open: others use it. */
  async close(): Promise<void> {
    this.sever();
  }
}
