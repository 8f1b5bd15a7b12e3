/** The one HTTP port of `fractal-tree serve`. */
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import type { HealthHandler } from "../../index.js";
import { textOf } from "../../mishaps.js";
import type { ServeConfig } from "./config.js";

interface Handlers {
  readonly health: HealthHandler;
  readonly metrics: RequestListener;
}

export async function listen(
  address: ServeConfig["http"],
  handlers: Handlers,
): Promise<AsyncDisposable & { readonly url: string }> {
  const server = createServer(route(handlers)).listen(address);
  await once(server, "listening").catch((cause: unknown) => {
    throw new Error(`${textOf(cause)}; set FRACTAL_TREE_HTTP_PORT or FRACTAL_TREE_HTTP_HOST to another one`, { cause });
  });
  return {
    url: `http://${hostInUrl(address.host)}:${(server.address() as AddressInfo).port}`,
    [Symbol.asyncDispose]: () => new Promise((resolve) => server.close(() => resolve()).closeAllConnections()),
  };
}

function route({ health, metrics }: Handlers): RequestListener {
  return (request, response) => {
    if (health(request, response)) return;
    if (request.url?.split("?")[0] === "/metrics") metrics(request, response);
    else response.writeHead(404).end("There are /livez, /readyz and /metrics.\n");
  };
}

function hostInUrl(host: string): string {
  if (host === "0.0.0.0" || host === "::") return "127.0.0.1";
  return host.includes(":") ? `[${host}]` : host;
}
