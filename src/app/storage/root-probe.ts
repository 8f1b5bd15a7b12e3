/**
 * Asks NATS for the root of an application, as a client on a connection of its own. Silence alone proves nothing, because
 * the root may be far away, busy or paused. So each message asks the server to report if it has no subscriber.
 *
 * A wildcard subscriber, such as a monitor, suppresses that report. A _decoy_ is a message to a subject that no root
 * reads: if the server does not report the decoy either, a missing report says nothing about a root.
 *
 * RP1. A wait is measured in round trips to the server as well as in time, so a slow line or a stall here cannot end it.
 * RP2. Every wait ends: NATS keeps the subscriptions of a vanished machine for minutes, and its successor must start.
 */
import { unlessAborted } from "../../base/async/abort.js";
import { atMost, sleep } from "../../base/async/sleep.js";
import { ignoring } from "../../base/mishaps.js";
import { realClock } from "../../base/time/real-clock.js";
import { hostStatus } from "../../coordination/client/host-status.js";
import type { HostStatus } from "../../coordination/host/host-contract.js";
import { type Client, createClient } from "../../nodes/client.js";
import { clientsPath } from "../../tree/protocol/client-path.js";
import { lastToken } from "../../tree/protocol/path.js";
import { downSubject, upSubject } from "../../tree/protocol/subjects.js";
import { denialsOf } from "../../tree/transport/denials.js";
import type { NatsTransport } from "../../tree/transport/nats.js";
import type { Transport } from "../../tree/transport/transport.js";
import type { ResolvedAppOptions } from "../options/options.js";

/** The least wait for a subscriber that may not be a root, in milliseconds and in round trips. */
const BRIEF_MS = 600;
const BRIEF_ROUND_TRIPS = 3;
const POLL_MS = 50;
/** The permissions of deployed applications contain it. */
const CLIENT_NAME = "replica";

interface ProbeOptions {
  /** When the wait for a root that seems to listen ends, on the real clock. */
  readonly untilMs: number;
  /** Called, perhaps repeatedly, while such a root outlasts the brief wait. */
  readonly onSilent: () => void;
  /** A subscriber that sends nothing is probably a lost replica, and gets only the brief wait. */
  readonly expectsLostReplica: boolean;
  readonly signal: AbortSignal;
}

export class RootProbe implements AsyncDisposable {
  readonly #transport: NatsTransport;
  readonly #client: Client;
  /** The reply subjects of the messages that have had no subscriber. */
  readonly #unheard = new Set<string>();
  #hasHeardRoot = false;

  /** Returns null if the server rejects a further connection. @throws the signal's reason */
  static async open({ name, nats = "" }: ResolvedAppOptions, signal: AbortSignal): Promise<RootProbe | null> {
    const { connectNats } = await import("../../tree/transport/connect-nats.js");
    const given = typeof nats === "string" ? { servers: nats } : nats;
    // A restricted NATS user may not be allowed to ask. That must neither be logged nor spoil the replica's own connection.
    const settings = { ...given, tree: name, waitOnFirstConnect: false, onError: () => {}, signal };
    const transport = await connectNats(settings).catch(ignoring("TRANSPORT_UNAVAILABLE"));
    return transport ? new RootProbe(transport as NatsTransport, name) : null;
  }

  private constructor(transport: NatsTransport, root: string) {
    this.#transport = transport;
    const clients = `${clientsPath(root)}.${CLIENT_NAME}`;
    transport.onNoListener((subject) => this.#unheard.add(subject));
    // The reports go to the client's own subject, because its permissions cover no inbox.
    const hinting = withHints(transport, (subject) => downSubject(transport, `${clients}.${lastToken(subject)}`));
    this.#client = createClient({ root, name: CLIENT_NAME, transport: hinting, logger: "silent" });
    transport.subscribe(downSubject(transport, this.#client.path), () => (this.#hasHeardRoot = true));
  }

  /** Returns the root's status, or null if there is no reason to wait for it any longer. @throws the signal's reason */
  async ask({ untilMs, expectsLostReplica, onSilent, signal }: ProbeOptions): Promise<HostStatus | null> {
    const startMs = realClock.now();
    const asked = new AbortController();
    using _ = { [Symbol.dispose]: () => asked.abort() };
    // A root without services, or one that rejects this client, is not that of an application which could be checked.
    const answer = hostStatus(this.#client, { signal: asked.signal }).catch(() => null);
    let seemsRoot = false;
    for (let roundTrips = 1; ; roundTrips++) {
      // Read before the round trip, so that what arrived during a stall is taken in first (RP1).
      const nowMs = realClock.now();
      await this.#roundTrip(signal);
      if (this.#isPointless) return null;
      const status = await atMost(realClock, POLL_MS, answer);
      if (status !== undefined) return status;
      if (nowMs - startMs < BRIEF_MS || roundTrips < BRIEF_ROUND_TRIPS) continue; // RP1
      seemsRoot ||= this.#hasHeardRoot || (!expectsLostReplica && !(await this.#hasWildcard(signal)));
      if (!seemsRoot && !this.#hasHeardRoot) return null;
      if (nowMs >= untilMs) return null; // RP2
      onSilent();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client.stop();
    await this.#transport.close();
  }

  /** Whether no root subscribes, or the NATS user may not talk to one. */
  get #isPointless(): boolean {
    const up = upSubject(this.#transport, this.#client.path);
    const down = downSubject(this.#transport, this.#client.path);
    return this.#unheard.has(down) || this.#isDenied(up) || this.#isDenied(down);
  }

  #isDenied(subject: string): boolean {
    return denialsOf(this.#transport)?.of(subject) !== undefined;
  }

  /** The permissions of an application allow the first decoy. Only the second finds a subscriber to all clients' requests. */
  async #hasWildcard(signal: AbortSignal): Promise<boolean> {
    const transport = this.#transport;
    const { path } = this.#client;
    const decoys = [downSubject(transport, `${path}-decoy`), upSubject(transport, `_${path}`)];
    for (const [index, decoy] of decoys.entries()) {
      const hintSubject = downSubject(transport, `${path}-${index}`);
      const subscription = transport.subscribe(hintSubject, () => {});
      transport.publish(decoy, new Uint8Array(), { hintSubject });
      await this.#roundTrip(signal);
      subscription.unsubscribe();
      if (!this.#unheard.has(hintSubject) && !this.#isDenied(decoy)) return true;
    }
    return false;
  }

  /** Resolves when the server's reports and denials for all earlier messages are known, or the connection has broken. */
  async #roundTrip(signal: AbortSignal): Promise<void> {
    const flushed = this.#transport.connection.flush().catch(() => {});
    await unlessAborted(flushed, signal);
    // The NATS client reports denials through an iterator.
    await sleep(realClock, 0);
  }
}

/** Returns a view of the transport whose messages ask for a report if they have no subscriber. */
function withHints(transport: Transport, hintSubjectOf: (subject: string) => string): Transport {
  return {
    namespace: transport.namespace,
    tree: transport.tree,
    maxPayloadBytes: transport.maxPayloadBytes,
    get connected() {
      return transport.connected;
    },
    publish: (subject, payload, options) =>
      transport.publish(subject, payload, { ...options, hintSubject: hintSubjectOf(subject) }),
    subscribe: (subject, listener) => transport.subscribe(subject, listener),
    onConnection: (listener) => transport.onConnection(listener),
    close: () => transport.close(),
  };
}
