/** An HTTP server for one handler. */
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { InvalidOptionError } from "../../base/errors.js";

/** Where a server listens. */
export interface ListenOptions {
  /** The address; `0.0.0.0` lets other machines in. @default "127.0.0.1" */
  readonly host?: string;
  /** The port; 0 takes any free one. @default 0 */
  readonly port?: number;
}

/** A server that listens. Disposing of it closes it. */
export interface Listening extends AsyncDisposable {
  /** The link to open. */
  readonly url: string;
  /** Ends the server and its connections. Idempotent. */
  close(): Promise<void>;
}

/** The URL has no trailing slash. */
export async function listen(handler: RequestListener, options: ListenOptions = {}): Promise<Listening> {
  const { host = "127.0.0.1", port = 0 } = options;
  if (!host) throw new InvalidOptionError("host", host, "an address, such as 127.0.0.1 or 0.0.0.0"); // Node would take all
  const server = createServer(handler).listen({ host, port });
  await once(server, "listening");
  const close = () => new Promise<void>((resolve) => server.close(() => resolve()).closeAllConnections());
  const url = `http://${hostInUrl(host)}:${(server.address() as AddressInfo).port}`;
  return { url, close, [Symbol.asyncDispose]: close };
}

function hostInUrl(host: string): string {
  if (host === "0.0.0.0" || host === "::") return "127.0.0.1";
  return host.includes(":") ? `[${host}]` : host;
}
