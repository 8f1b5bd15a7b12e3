/** Closes the user's HTTP server without cutting off a request, and without waiting for keep-alive connections. */
import type { Server } from "node:http";
import type { Socket } from "node:net";
import { withMethods } from "../base/option-checks.js";

/** A server of `node:http` or `node:https`: what Express's `listen` returns, or Fastify's `server`. */
export interface HttpServer {
  close(callback?: (error?: Error) => void): unknown;
  closeIdleConnections(): void;
  closeAllConnections(): void;
}

/** A server emits no event when a connection becomes idle. */
const IDLE_CHECK_MS = 100;
/** Time for the last responses, once the application has ended. */
const FLUSH_MS = 1_000;

export class ServerCloser {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #closed: Promise<void> | undefined;

  /** @throws InvalidOptionError */
  constructor(server: HttpServer) {
    this.#server = withMethods("server", server, ["close", "closeIdleConnections", "closeAllConnections"]) as Server;
  }

  /** Tracks new connections. Returns a function that stops it. */
  track(): () => void {
    const add = (socket: Socket): void =>
      void this.#sockets.add(socket.once("close", () => this.#sockets.delete(socket)));
    this.#server.on("connection", add);
    return () => void this.#server.off("connection", add);
  }

  /** Stops listening, and resolves when the requests in flight have been answered. Idempotent. */
  close(): Promise<void> {
    return (this.#closed ??= this.#drain());
  }

  /** Closes the server, and cuts off the connections that remain after a moment. */
  destroy(): void {
    const timer = setTimeout(() => this.#server.closeAllConnections(), FLUSH_MS).unref();
    void this.close().then(() => clearTimeout(timer));
  }

  async #drain(): Promise<void> {
    // A busy keep-alive client may never be idle at a check.
    this.#server.prependListener("request", (_, response) => response.setHeader("connection", "close"));
    const timer = setInterval(() => this.#closeIdle(), IDLE_CHECK_MS).unref();
    await new Promise((resolve) => void this.#server.close(resolve));
    clearInterval(timer);
  }

  #closeIdle(): void {
    this.#server.closeIdleConnections();
    // Browsers and proxies open connections ahead of time, which Node does not count as idle.
    for (const socket of this.#sockets) if (socket.bytesRead === 0) socket.destroy();
  }
}
