/** The endpoints by which Kubernetes, a load balancer or a script asks whether a process lives, and whether it is ready. */
import type { AddressInfo } from "node:net";
import { InvalidOptionError } from "../base/errors.js";
import { known, record, withMethods } from "../base/option-checks.js";
import type { Node } from "../node-api/node.js";

/** What is used of a response of `node:http`, Express, or Fastify's `reply.raw`. */
export interface HttpResponse {
  writeHead(status: number, headers: Record<string, string>): unknown;
  end(body: string): unknown;
}

/** Answers `/livez` and `/readyz`; returns false for any other request, which it leaves alone. */
export type HealthHandler = (request: { readonly url?: string | undefined }, response: HttpResponse) => boolean;

export interface ServeHealthOptions {
  /** 0 for any free one. */
  readonly port: number;
  /** The host name or address to listen on. @default all interfaces */
  readonly host?: string;
}

export interface HealthServer extends AsyncDisposable {
  readonly port: number;
  close(): Promise<void>;
}

const HEADERS = { "content-type": "application/json", "cache-control": "no-store" };
const PORT_MAX = 65_535;

/**
 * Health endpoints for a server of your own: 200 or 503, with `live` and `ready` as JSON. They ask for no credentials, so
 * the reasons, which quote errors, stay in `node.health`.
 *
 * @throws InvalidOptionError
 */
export function healthHandler(node: Pick<Node, "health">): HealthHandler {
  record("node.health", record("node", node).health);
  return healthHandlerOf(() => {
    const { live, ready } = node.health;
    return { live, ready };
  });
}

/** As `healthHandler`. Every client of the port sees all that `read` returns. */
export function healthHandlerOf(read: () => { readonly live: boolean; readonly ready: boolean }): HealthHandler {
  return ({ url = "" }, response) => {
    const [path] = url.split("?");
    if (path !== "/livez" && path !== "/readyz") return false;
    const health = read();
    response.writeHead((path === "/livez" ? health.live : health.ready) ? 200 : 503, HEADERS);
    response.end(`${JSON.stringify(health)}\n`);
    return true;
  };
}

/**
 * Serves `/livez` and `/readyz` until the node or client has ended.
 *
 * @throws InvalidOptionError; the server's error, such as EADDRINUSE
 *
 * @example
 * ```ts
 * await serveHealth(node, { port: 8081 });
 * ```
 */
export async function serveHealth(
  node: Pick<Node, "health" | "ended">,
  options: ServeHealthOptions,
): Promise<HealthServer> {
  const answer = healthHandler(node);
  void withMethods("node.ended", node.ended, ["then"]);
  assertAddress(options);
  const { createServer } = await import("node:http");
  const server = createServer((request, response) => void (answer(request, response) || response.writeHead(404).end()));
  await new Promise<void>((resolve, reject) => void server.on("error", reject).listen(options, resolve));
  const close = (): Promise<void> => new Promise((resolve) => server.close(() => resolve()).closeAllConnections());
  void node.ended.then(close);
  return { port: (server.address() as AddressInfo).port, close, [Symbol.asyncDispose]: close };
}

function assertAddress(options: ServeHealthOptions): void {
  known("options", record("options", options), ["port", "host"]);
  const { port, host = "" } = options;
  if (typeof host !== "string") throw new InvalidOptionError("host", host, "a host name or an address");
  if (!Number.isInteger(port) || port < 0 || port > PORT_MAX) {
    throw new InvalidOptionError("port", port, `an integer from 0 to ${PORT_MAX}`);
  }
}
