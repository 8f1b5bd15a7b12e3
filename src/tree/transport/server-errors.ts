/**
 * Keeps the error with which a NATS server has last rejected a connection, for as long as it applies, and notifies listeners.
 * The transport calls `received` for each error that is not about a subject's permissions, and `reconnected` after a handshake.
 */
import { setImmediate as nextIteration } from "node:timers/promises";
import { TransportRejectedError } from "../../base/errors.js";
import type { Clock, Timer } from "../../base/time/clock.js";
import { ConnectionListeners } from "./connection-listeners.js";
import { Refusals } from "./refusals.js";

export interface ServerErrorsPort {
  readonly clock: Clock;
  /** Sends all subscriptions again, and resolves when the server has processed them. */
  resubscribe(): Promise<void>;
}

/** The server's texts. It sends no codes. */
const REASONS: readonly (readonly [RegExp, TransportRejectedError["reason"]])[] = [
  [/authentication expired/i, "credentialsExpired"],
  [/authentication revoked/i, "credentialsRevoked"],
  [/authorization.violation/i, "credentials"],
  [/maximum subscriptions/i, "subscriptionLimit"],
  [/maximum .*connections/i, "connectionLimit"],
];

/** The server says neither which subscription it dropped nor when there is room, so all are sent again at this interval. */
const RESUBSCRIBE_MS = 5_000;

/**
 * In the second in which a JWT expires, a server may accept a connection and reject it at once, and the client may report the
 * two in either order. So an error is remembered for this long after a new connection has cleared it.
 */
const REMEMBER_MS = 10_000;

export class ServerErrors {
  readonly listeners = new ConnectionListeners<TransportRejectedError>();
  readonly #port: ServerErrorsPort;
  readonly #reported = new Refusals();
  #current: TransportRejectedError | null = null;
  #cleared: { readonly error: TransportRejectedError; readonly atMs: number } | null = null;
  #timer: Timer | null = null;

  constructor(port: ServerErrorsPort) {
    this.#port = port;
  }

  get current(): TransportRejectedError | null {
    return this.#current;
  }

  received(cause: Error): void {
    const reason = REASONS.find(([pattern]) => pattern.test(cause.message))?.[1] ?? "other";
    // The server names an expiry or a revocation once. Each later attempt to connect gets the general error.
    const previous = this.#current ?? this.#recentlyCleared();
    const isKnown = reason === "credentials" && previous?.reason.startsWith("credentials") === true;
    this.add((isKnown ? previous : null) ?? new TransportRejectedError(reason, cause));
  }

  /** Takes an error whose reason is known. */
  add(error: TransportRejectedError): void {
    const { reason } = error;
    if (reason !== "other") this.#current = error;
    if (reason === "subscriptionLimit") this.#resubscribeLater();
    if (this.#reported.isNews(error, this.#port.clock.now())) this.listeners.notify(error);
  }

  /** A subscription limit stays until a retry has proved it gone: a new connection may have exceeded it already. */
  reconnected(): void {
    if (this.#current === null || this.#current.reason === "subscriptionLimit") return;
    this.#cleared = { error: this.#current, atMs: this.#port.clock.now() };
    this.clear();
  }

  clear(): void {
    this.#current = null;
    if (this.#timer !== null) this.#port.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #recentlyCleared(): TransportRejectedError | null {
    const cleared = this.#cleared;
    return cleared !== null && this.#port.clock.now() - cleared.atMs < REMEMBER_MS ? cleared.error : null;
  }

  #resubscribeLater(): void {
    this.#timer ??= this.#port.clock.setTimeout(() => void this.#resubscribe(), RESUBSCRIBE_MS);
  }

  async #resubscribe(): Promise<void> {
    this.#timer = null;
    const error = this.#current;
    if (error?.reason !== "subscriptionLimit") return;
    try {
      await this.#port.resubscribe();
      await nextIteration(); // the client passes errors on through promises
      if (this.#current === error) this.clear();
    } catch {
      if (this.#current === error) this.#resubscribeLater();
    }
  }
}
