/** Closes the user's HTTP server without cutting off a request, and without waiting for keep-alive connections. */
import type { Server } from "node:http";
import type { Http2Session } from "node:http2";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { withMethods } from "../base/option-checks.js";

/** A server of `node:http`, `node:https` or `node:http2`: what Express's `listen` or Hono's `serve` returns, or Fastify's `server`. */
export interface HttpServer {
  close(callback?: (error?: Error) => void): unknown;
  closeIdleConnections?(): void;
  closeAllConnections?(): void;
}

/** A server emits no event when a connection becomes idle. */
const IDLE_CHECK_MS = 100;
/** Time for the last responses, once the application has ended. */
const FLUSH_MS = 1_000;

export class ServerCloser {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** The connections that have left HTTP, such as WebSockets. */
  readonly #upgraded = new Set<Duplex>();
  readonly #sessions = new Set<Http2Session>();
  #closed: Promise<void> | undefined;

  /** @throws InvalidOptionError */
  constructor(server: HttpServer) {
    this.#server = withMethods("server", server as Server, ["close", "on"]);
  }

  /** Whether there are open connections, and all of them have left HTTP. */
  get hasOnlyUpgraded(): boolean {
    return this.#upgraded.size > 0 && this.#sockets.size <= this.#upgraded.size;
  }

  /** Tracks new connections. Returns a function that stops it. */
  track(): () => void {
    const add = (socket: Socket): void =>
      void this.#sockets.add(socket.once("close", () => this.#sockets.delete(socket)));
    this.#server.on("connection", add);
    const addSession = (session: Http2Session): void => {
      this.#sessions.add(session);
      session.once("close", () => this.#sessions.delete(session));
    };
    this.#server.on("session", addSession);
    const stopTrackingUpgrades = this.#trackUpgrades();
    return () => {
      this.#server.off("connection", add);
      this.#server.off("session", addSession);
      stopTrackingUpgrades();
    };
  }

  /** Stops listening, and resolves when the requests in flight have been answered. Idempotent. */
  close(): Promise<void> {
    return (this.#closed ??= this.#drain());
  }

  /** As `close`, but does not wait for upgraded connections. */
  async closeRequests(): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const onlyUpgraded = new Promise<void>((resolve) => {
      const compare = (_: unknown, count: number): void => (count <= this.#upgraded.size ? resolve() : undefined);
      timer = setInterval(() => this.#server.getConnections(compare), IDLE_CHECK_MS).unref();
    });
    await Promise.race([this.close(), onlyUpgraded]);
    clearInterval(timer);
  }

  /** Closes the server, and cuts off the connections that remain after `graceMs`. Resolves by then at the latest. */
  destroy(graceMs = FLUSH_MS): Promise<void> {
    return new Promise((resolve) => {
      const cutOff = (): void => {
        this.#closeAll();
        resolve();
      };
      const timer = setTimeout(cutOff, Math.max(graceMs, FLUSH_MS)).unref();
      void this.close()
        .finally(() => clearTimeout(timer))
        .then(resolve);
    });
  }

  /** A server upgrades connections only if it has a listener for that, so this one must never be the only one. */
  #trackUpgrades(): () => void {
    const server = this.#server;
    const add = (_: unknown, socket: Duplex): void => {
      this.#upgraded.add(socket);
      socket.once("close", () => this.#upgraded.delete(socket));
    };
    const follow = (event: string): void => {
      if (event !== "upgrade") return;
      server.off("newListener", follow);
      server.on("upgrade", add);
    };
    if (server.listenerCount("upgrade") > 0) follow("upgrade");
    else server.on("newListener", follow);
    return () => void server.off("newListener", follow).off("upgrade", add);
  }

  async #drain(): Promise<void> {
    this.#endKeepAlive();
    const timer = setInterval(() => this.#closeIdle(), IDLE_CHECK_MS).unref();
    await new Promise((resolve) => void this.#server.close(resolve));
    clearInterval(timer);
  }

  /** A busy keep-alive client may never be idle at a check. */
  #endKeepAlive(): void {
    // A first listener would switch an HTTP/2 server from streams to requests.
    if (this.#server.listenerCount("request") === 0) return;
    this.#server.prependListener("request", (request, response) => {
      if (request.httpVersionMajor === 1) response.setHeader("connection", "close");
    });
  }

  #closeAll(): void {
    const server: HttpServer = this.#server;
    if (server.closeAllConnections !== undefined) return server.closeAllConnections();
    for (const session of this.#sessions) session.destroy();
    for (const socket of this.#sockets) socket.destroy();
  }

  #closeIdle(): void {
    const server: HttpServer = this.#server;
    server.closeIdleConnections?.();
    // An HTTP/2 session finishes its open streams first.
    for (const session of this.#sessions) session.close();
    // Browsers and proxies open connections ahead of time, which Node does not count as idle.
    for (const socket of this.#sockets) if (socket.bytesRead === 0) socket.destroy();
  }
}
