/**
 * Wraps a transport so that the nodes below one path reach each other inside the process, also while its server is away.
 *
 * SU1. Only sessions below the path are delivered here. The session of the node at the path with its own parent still needs
 *      the server, so every lease that the rest of the tree grants still expires in an outage.
 * SU2. Those messages also go to the server, for watchers and for children that have a connection of their own.
 * SU3. Each of their subjects has one sender. So what the server delivers on a subject that was lately published here is an
 *      echo, and is dropped. A session drops an echo that comes even later, as it drops any duplicate.
 */
import type { Clock } from "../../base/time/clock.js";
import { broadcastSubject, sessionPrefixesBelow } from "../protocol/subjects.js";
import { patternsOf, SubscriptionTable } from "./subscriptions.js";
import type { MessageListener, PublishOptions, Subscription, Transport } from "./transport.js";

/** A subject counts as published here for at least this long, in milliseconds. */
const ECHO_MS = 5_000;

interface Message {
  readonly subject: string;
  readonly payload: Uint8Array;
  readonly stamp: number;
}

/** Returns a transport that never leaves the thread as it is. */
export function subtreeTransport(transport: Transport, path: string, clock: Clock): Transport {
  return transport.locals === undefined ? new SubtreeTransport(transport, path, clock) : transport;
}

class SubtreeTransport implements Transport {
  readonly namespace: string;
  readonly tree: string;
  readonly onRejection?: NonNullable<Transport["onRejection"]>;
  readonly onNoListener?: NonNullable<Transport["onNoListener"]>;
  readonly #outer: Transport;
  readonly #clock: Clock;
  readonly #ownBroadcast: string;
  readonly #prefixes: readonly string[];
  readonly #subscriptions = new SubscriptionTable({ opened: () => {}, closed: () => {} });
  readonly #queue: Message[] = [];
  #published = new Set<string>();
  #publishedBefore = new Set<string>();
  #rotatedAtMs: number;

  constructor(outer: Transport, path: string, clock: Clock) {
    this.namespace = outer.namespace;
    this.tree = outer.tree;
    if (outer.onRejection !== undefined) this.onRejection = outer.onRejection.bind(outer);
    if (outer.onNoListener !== undefined) this.onNoListener = outer.onNoListener.bind(outer);
    this.#outer = outer;
    this.#clock = clock;
    this.#rotatedAtMs = clock.now();
    this.#ownBroadcast = broadcastSubject(outer, path);
    this.#prefixes = sessionPrefixesBelow(outer, path);
  }

  get maxPayloadBytes(): number {
    return this.#outer.maxPayloadBytes;
  }

  get connected(): boolean {
    return this.#outer.connected;
  }

  get rejection(): NonNullable<Transport["rejection"]> | null {
    return this.#outer.rejection ?? null;
  }

  publish(subject: string, payload: Uint8Array, options?: PublishOptions): void {
    if (!this.#isInside(subject)) return this.#outer.publish(subject, payload, options); // SU1
    const isWantedHere = patternsOf(subject).some((pattern) => this.#subscriptions.get(pattern) !== undefined);
    // Without options, it takes no room in the outbox during an outage.
    this.#outer.publish(subject, payload, isWantedHere ? undefined : options); // SU2
    if (!isWantedHere) return;
    this.#rotate();
    this.#published.add(subject);
    this.#queue.push({ subject, payload: Buffer.from(payload), stamp: this.#subscriptions.stamp() });
    if (this.#queue.length === 1) this.#clock.defer(() => this.#deliver()); // T4
  }

  subscribe(subject: string, listener: MessageListener): Subscription {
    if (!this.#isInside(subject)) return this.#outer.subscribe(subject, listener);
    const outer = this.#outer.subscribe(subject, (payload, from) => {
      if (!this.#isEcho(from)) listener(payload, from);
    });
    const inner = this.#subscriptions.add(subject, listener);
    return {
      unsubscribe: () => {
        outer.unsubscribe();
        inner.unsubscribe();
      },
    };
  }

  check(deadMs?: number): void {
    this.#outer.check?.(deadMs);
  }

  onConnection(listener: (connected: boolean) => void): Subscription {
    return this.#outer.onConnection(listener);
  }

  close(): Promise<void> {
    this.#subscriptions.clear();
    return this.#outer.close();
  }

  #isInside(subject: string): boolean {
    return subject === this.#ownBroadcast || this.#prefixes.some((prefix) => subject.startsWith(prefix));
  }

  #isEcho(subject: string): boolean {
    this.#rotate();
    return this.#published.has(subject) || this.#publishedBefore.has(subject); // SU3
  }

  #rotate(): void {
    const nowMs = this.#clock.now();
    if (nowMs - this.#rotatedAtMs < ECHO_MS) return;
    this.#rotatedAtMs = nowMs;
    this.#publishedBefore = this.#published;
    this.#published = new Set();
  }

  #deliver(): void {
    for (const { subject, payload, stamp } of this.#queue.splice(0)) {
      for (const pattern of patternsOf(subject)) this.#subscriptions.get(pattern)?.deliver(payload, subject, stamp);
    }
  }
}
