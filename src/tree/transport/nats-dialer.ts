/**
 * Opens the sockets of a connection that `connectNats` owns. The NATS client leaves the socket of an attempt that has timed
 * out to the kernel, which keeps the process alive for minutes. It also gives each silent server its whole connect timeout.
 *
 * Call `connect` once, `hurry` when the connection has lost one of several servers, and `close` to give up.
 */
import { createConnection, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { connect, type NatsConnection, type NodeConnectionOptions, setTransportFactory } from "@nats-io/transport-node";
// A private file, which any release may move. So package.json names the client's exact version.
import { NodeTransport, nodeResolveHost } from "@nats-io/transport-node/lib/node_transport.js";
import { propertyOf } from "../../base/mishaps.js";
import { realClock } from "../../base/time/real-clock.js";
import { whenSilent } from "../../base/time/silence.js";

interface Address {
  readonly hostname: string;
  readonly port: number;
}

/** How long a server may take to send its first byte. Each miss adds as much, so that a slow server is reached too. */
const GREETING_MS = 500;
/** The least pause between two attempts at one server, and the most that is added at random. */
const REDIAL_MS = 250;
const JITTER_MS = 250;
const TLS_JITTER_MS = 1_000;

export class NatsDialer {
  #latest: { readonly address: Address; readonly socket: Socket } | undefined;
  #avoided: Address | undefined;
  /** How often each address has failed to greet since a server was lost. Undefined before the first loss. */
  #misses: Map<string, number> | undefined;
  #isClosed = false;

  connect(options: NodeConnectionOptions): Promise<NatsConnection> {
    const jitterMs = options.tls === undefined ? JITTER_MS : TLS_JITTER_MS;
    // The client calls this before each attempt. Its factory is global, and every `connect` in the process resets it.
    const reconnectDelayHandler = (): number => {
      setTransportFactory({ factory: () => new DialedTransport(), dnsResolveFn: nodeResolveHost });
      return REDIAL_MS + Math.round(Math.random() * jitterMs);
    };
    const extended = { ...options, reconnectDelayHandler, dialer: this };
    return connect(extended);
  }

  /**
   * Gives up early on servers that do not greet, and skips the lost server once if it is silent. Its address may be the
   * only one within reach, as that of a load balancer is.
   */
  hurry(lost: "silent" | "closed"): void {
    this.#misses = new Map();
    this.#avoided = lost === "silent" ? this.#latest?.address : undefined;
  }

  /** Closes the socket, and fails all further attempts. */
  close(): void {
    this.#isClosed = true;
    this.#latest?.socket.destroy();
  }

  /** The client has resolved the address, so a silent server is recognized under each of its names. */
  open(address: Address): Socket {
    if (this.#isClosed) throw new Error("the connection is closed");
    if (this.#avoided !== undefined && keyOf(address) === keyOf(this.#avoided)) {
      this.#avoided = undefined;
      throw new Error("the server was silent a moment ago");
    }
    const socket = createConnection({ host: address.hostname, port: address.port, noDelay: true });
    this.#latest = { address, socket };
    return socket;
  }

  /** Closes the socket of an attempt whose server does not greet in time. Returns a function that ends the watch. */
  watchGreeting(address: Address, socket: Socket | undefined): () => void {
    const misses = this.#misses;
    if (misses === undefined || socket === undefined) return () => {};
    const attempt = (misses.get(keyOf(address)) ?? 0) + 1;
    const received = (): number => socket.bytesRead;
    return whenSilent(realClock, attempt * GREETING_MS, received, () => {
      if (received() > 0) return;
      misses.set(keyOf(address), attempt);
      socket.destroy();
    });
  }
}

function keyOf({ hostname, port }: Address): string {
  return `${hostname}:${port}`;
}

/** One attempt. The application's own connections may get this class too: without a dialer it acts as its base class. */
class DialedTransport extends NodeTransport {
  #dialer: NatsDialer | undefined;

  override connect(...[address, options]: Parameters<NodeTransport["connect"]>): Promise<void> {
    const dialer = propertyOf(options, "dialer") as NatsDialer | undefined;
    this.#dialer = dialer;
    const connecting = super.connect(address, options);
    if (dialer === undefined) return connecting;
    return connecting.finally(dialer.watchGreeting(address, this.socket));
  }

  override dial(address: Address): Promise<Socket> {
    if (this.#dialer === undefined) return super.dial(address);
    const socket = this.#dialer.open(address);
    this.socket = socket;
    return new Promise((resolve, reject) => {
      socket.on("error", reject);
      socket.once("close", () => reject(new Error("the attempt to connect was given up")));
      socket.once("connect", () => resolve(socket));
    });
  }

  /** The base class runs TLS over `socket` if there is one. */
  override async tlsFirst(address: Address): Promise<TLSSocket> {
    if (this.#dialer !== undefined) await this.dial(address);
    return super.tlsFirst(address);
  }

  override close(error?: Error): Promise<void> {
    if (this.#dialer !== undefined && !this.connected) this.socket?.destroy();
    return super.close(error);
  }
}
