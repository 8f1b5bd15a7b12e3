/**
 * The transport over PostgreSQL's `LISTEN` and `NOTIFY`.
 *
 * PX1. Each transport listens on a channel of its own, and announces its subscriptions on a channel that all share. A
 *      message goes to the channels of those that want it, so one that only this process wants stays in the process.
 * PX2. A message without any known subscriber goes to the shared channel, because an announcement may be on its way.
 * PX3. Nothing is sent to the channel of a peer that has been silent for several heartbeats, until it is heard again.
 *      Time without a connection does not count.
 * PX4. Under overload, messages are dropped and their sessions send them again. Announcements are never dropped.
 * PX5. The link follows a database that has moved, although its old server keeps the connection open. While the link's
 *      database is read-only, or is not the one that its owner writes to, a new connection shows where the address leads.
 */
import { createHash } from "node:crypto";
import { sleep } from "../../../base/async/sleep.js";
import {
  InvalidOptionError,
  PayloadTooLargeError,
  StateManagerError,
  TransportClosedError,
} from "../../../base/errors.js";
import { callUser, codeOf, surface } from "../../../base/mishaps.js";
import { callable, knownOptions } from "../../../base/option-checks.js";
import { type Address, Connections } from "../../../base/postgres/connections.js";
import { type DatabaseIdentity, identityOf, isSameIdentity } from "../../../base/postgres/identity.js";
import { assertToken } from "../../protocol/path.js";
import { randomId } from "../../../base/time/clock.js";
import { realClock } from "../../../base/time/real-clock.js";
import { ConnectionListeners } from "../connection-listeners.js";
import { PublishOutbox } from "../outbox.js";
import { patternsOf, SubscriptionTable } from "../subscriptions.js";
import type { MessageListener, PublishOptions, Subscription, Transport } from "../transport.js";
import { probeListen, withConnection } from "./listen-probe.js";
import { NotifyLink } from "./notify-link.js";
import type { Message, Packet } from "./packets.js";
import { Peers } from "./peers.js";
import { markAsOwn } from "../own-transports.js";

export interface PostgresTransportOptions extends Address {
  /** The name of the tree. Transports with the same database, namespace and tree reach each other. */
  readonly tree: string;
  /** The first token of every subject. @default "ft" */
  readonly namespace?: string;
  /** Receives the reason why the connection was lost, and each other reason why it cannot be opened again. @default nothing */
  readonly onError?: (error: Error) => void;
}

/** That of a NATS server, so that an application can move there. */
const PAYLOAD_BYTES_MAX = 1_048_576;
const BEAT_MS = 2_000;
const RECONNECT_MS = 250;
/** At three bytes for a character, this still fits the length field of a packet. */
const SUBJECT_LENGTH_MAX = 16_384;

/** The transports' own messages. Their subjects contain a space, which no subscription can. */
const CONTROL = {
  subscribe: " +",
  unsubscribe: " -",
  list: " =",
  askForList: " ?",
  beat: " .",
  leave: " x",
} as const;

/**
 * Connects to PostgreSQL and returns a transport that sends its messages as notifications. It keeps one connection,
 * reconnects for ever, and needs no table. Every role that may connect to the database can read and forge its messages.
 *
 * If you pass your own `pool`, allow at least three connections, so that one stays free for heartbeats. Close the
 * transport before the pool.
 *
 * @throws InvalidOptionError, InvalidPathError; StateManagerError if the server cannot be reached, is read-only, or is
 * behind a pooler that drops notifications
 * @example
 * ```ts
 * const transport = await postgresTransport({ connectionString: "postgresql://localhost/shop", tree: "shop" });
 * ```
 */
export function postgresTransport(options: PostgresTransportOptions): Promise<Transport> {
  return openPostgresTransport(options);
}

/** As `postgresTransport`. The server ends the session when this machine has not answered for `clientTimeoutMs`. */
export async function openPostgresTransport(
  options: PostgresTransportOptions,
  clientTimeoutMs?: number,
): Promise<Transport> {
  knownOptions(options, ["connectionString", "pool", "tree", "namespace", "onError"]);
  const { tree, namespace = "ft", onError = () => {}, ...address } = options;
  assertToken("tree", tree);
  assertToken("namespace", namespace);
  callable("onError", onError);
  const connections = new Connections(address, clientTimeoutMs);
  const transport = new PostgresTransport(connections, { tree, namespace, onError });
  try {
    await probeListen(connections);
    await transport.start();
    return transport;
  } catch (error) {
    await transport.close();
    throw connections.explain(error);
  }
}

type Settings = Required<Omit<PostgresTransportOptions, keyof Address>>;

export class PostgresTransport implements Transport {
  readonly namespace: string;
  readonly tree: string;
  readonly maxPayloadBytes = PAYLOAD_BYTES_MAX;
  readonly #connections: Connections;
  readonly #onError: (error: Error) => void;
  readonly #id = randomId(Math.random, 12);
  readonly #sharedChannel: string;
  readonly #peers = new Peers();
  readonly #outbox = new PublishOutbox({ messagesMax: 1_024, bytesMax: 8_388_608 });
  readonly #connectionListeners = new ConnectionListeners();
  readonly #subscriptions = new SubscriptionTable({
    opened: ({ subject }) => this.#control(this.#sharedChannel, CONTROL.subscribe, subject), // PX1
    closed: ({ subject }) => this.#control(this.#sharedChannel, CONTROL.unsubscribe, subject),
  });
  readonly #closed = new AbortController();
  /** Messages for this process's own subscribers, delivered at the end of the event-loop iteration. */
  #local: (Message & { readonly stamp: number })[] = [];
  #link: NotifyLink | null = null;
  #connectedAtMs = 0;
  #isFollowing = false;
  #closing: Promise<void> | null = null;

  constructor(connections: Connections, { namespace, tree, onError }: Settings) {
    this.namespace = namespace;
    this.tree = tree;
    this.#connections = connections;
    markAsOwn(this);
    this.#onError = onError;
    // A channel's name has at most 63 bytes.
    this.#sharedChannel = `ft_${createHash("sha256").update(`${namespace}.${tree}`).digest("hex").slice(0, 32)}`;
  }

  async start(beatMs: number = BEAT_MS): Promise<void> {
    await this.#connect();
    void this.#beat(beatMs);
  }

  get connected(): boolean {
    return this.#link !== null;
  }

  publish(subject: string, payload: Uint8Array, { ttlMs = 0 }: PublishOptions = {}): void {
    if (this.#closed.signal.aborted) throw new TransportClosedError();
    if (payload.length > PAYLOAD_BYTES_MAX) throw new PayloadTooLargeError(payload.length, PAYLOAD_BYTES_MAX);
    if (subject.startsWith(" ") || subject.length > SUBJECT_LENGTH_MAX)
      throw new InvalidOptionError(
        "subject",
        subject,
        `tokens joined by dots, at most ${SUBJECT_LENGTH_MAX} characters`,
      );
    const message = { subject, payload: Buffer.from(payload) };
    if (this.#link !== null) this.#route(this.#link, message);
    else if (ttlMs > 0) this.#outbox.add({ ...message, expiresAtMs: realClock.now() + ttlMs });
  }

  subscribe(subject: string, listener: MessageListener): Subscription {
    if (this.#closed.signal.aborted) throw new TransportClosedError();
    return this.#subscriptions.add(subject, listener);
  }

  onConnection(listener: (connected: boolean) => void): Subscription {
    return this.#connectionListeners.add(listener);
  }

  check(): void {
    this.#control(this.#sharedChannel, CONTROL.beat);
  }

  /** Tells the transport which database has just taken a write of its owner (PX5). */
  wroteTo(database: DatabaseIdentity): void {
    if (this.#link !== null && !isSameIdentity(this.#link.identity, database)) void this.#follow(this.#link);
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const link = this.#link;
    this.#control(this.#sharedChannel, CONTROL.leave);
    this.#link = null;
    this.#closed.abort();
    this.#subscriptions.clear();
    this.#outbox.clear();
    this.#connectionListeners.notify(false);
    await link?.close();
    await this.#connections.close();
  }

  #route(link: NotifyLink, message: Message): void {
    const patterns = patternsOf(message.subject);
    const peers = this.#peers.wanting(patterns);
    const isWantedHere = patterns.some((pattern) => this.#subscriptions.get(pattern) !== undefined);
    const hasRoom = !link.isFull; // PX4
    if (hasRoom) for (const peer of peers) link.send(this.#channelOf(peer), message); // PX1
    if (isWantedHere)
      this.#deliverLater(peers.length > 0 ? { ...message, payload: Buffer.from(message.payload) } : message);
    else if (hasRoom && peers.length === 0) link.send(this.#sharedChannel, message); // PX2
  }

  #deliverLater(message: Message): void {
    if (this.#local.push({ ...message, stamp: this.#subscriptions.stamp() }) > 1) return;
    realClock.defer(() => {
      for (const each of this.#local.splice(0)) this.#deliver(each, each.stamp);
    });
  }

  #deliver({ subject, payload }: Message, stamp: number): void {
    for (const pattern of patternsOf(subject)) this.#subscriptions.get(pattern)?.deliver(payload, subject, stamp);
  }

  #received({ sender, messages }: Packet): void {
    if (sender === this.#id) return;
    if (this.#peers.heard(sender)) this.#control(this.#channelOf(sender), CONTROL.askForList); // PX3
    for (const message of messages) {
      if (message.subject.startsWith(" ")) this.#obey(sender, message.subject, Buffer.from(message.payload).toString());
      else this.#deliver(message, this.#subscriptions.stamp());
    }
  }

  #obey(sender: string, control: string, text: string): void {
    if (control === CONTROL.subscribe) this.#peers.subscribed(sender, text);
    else if (control === CONTROL.unsubscribe) this.#peers.unsubscribed(sender, text);
    else if (control === CONTROL.list) this.#peers.replace(sender, text.split(" "));
    else if (control === CONTROL.askForList) this.#sendList(this.#channelOf(sender));
    else if (control === CONTROL.leave) this.#peers.forget(sender);
  }

  #sendList(channel: string): void {
    this.#control(channel, CONTROL.list, Array.from(this.#subscriptions.sets(), ({ subject }) => subject).join(" "));
  }

  #control(channel: string, subject: string, text = ""): void {
    this.#link?.send(channel, { subject, payload: Buffer.from(text) });
  }

  #channelOf(id: string): string {
    return `${this.#sharedChannel}_${id}`;
  }

  async #beat(beatMs: number): Promise<void> {
    const { signal } = this.#closed;
    while (!signal.aborted) {
      await sleep(realClock, beatMs, signal);
      if (this.connected) this.#peers.age(); // PX3
      this.check();
      if (this.#link?.isReadOnly === true) void this.#follow(this.#link); // PX5
    }
  }

  /** Ends the link if its address now leads to another database. Otherwise it is still where the peers are. */
  async #follow(link: NotifyLink): Promise<void> {
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    const current = await withConnection(this.#connections, identityOf).catch(() => link.identity);
    this.#isFollowing = false;
    if (isSameIdentity(link.identity, current)) return;
    link.lose(new StateManagerError("the database has moved", "the transport connects to it again"));
  }

  async #connect(): Promise<void> {
    const link = await NotifyLink.open(this.#connections, {
      id: this.#id,
      sharedChannel: this.#sharedChannel,
      ownChannel: this.#channelOf(this.#id),
      received: (packet) => this.#received(packet),
      lost: (error) => void this.#reconnect(error),
    });
    if (this.#closed.signal.aborted) return link.close();
    this.#link = link;
    this.#connectedAtMs = realClock.now();
    this.#sendList(this.#sharedChannel);
    this.#control(this.#sharedChannel, CONTROL.askForList);
    this.#outbox.flush(realClock.now(), (message) => this.#route(link, message));
    this.#connectionListeners.notify(true);
  }

  async #reconnect(cause: unknown): Promise<void> {
    const { signal } = this.#closed;
    if (signal.aborted) return;
    this.#link = null;
    this.#connectionListeners.notify(false);
    const reported = new Set<string>();
    this.#report(cause, reported);
    const pause = (): Promise<void> => sleep(realClock, RECONNECT_MS * (1 + Math.random()), signal);
    // A server that ends each connection at once must not cause a busy loop.
    if (realClock.now() - this.#connectedAtMs < RECONNECT_MS) await pause();
    while (!signal.aborted && !this.connected) {
      await this.#connect().catch((error: unknown) => {
        this.#report(error, reported);
        return pause();
      });
    }
  }

  /** Reports each code once, because a message may name another port or process at each attempt. */
  #report(cause: unknown, reported: Set<string>): void {
    const error = this.#connections.explain(cause);
    const code = codeOf(error.cause);
    if (this.#closed.signal.aborted || reported.has(code)) return;
    reported.add(code);
    callUser(this.#onError, error, (thrown) => surface(thrown, "onError of a PostgreSQL transport failed"));
  }
}
