/** The one HTTP port of `fractal-tree serve`. */
import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import { sendError } from "../../operations/dashboard/http.js";
import { listen, type Listening } from "../../operations/dashboard/listen.js";
import type { HealthHandler } from "../../index.js";
import { textOf } from "../../base/mishaps.js";
import { isLoopback } from "../loopback.js";
import type { ServeConfig } from "./config.js";
import type { RootDashboard } from "./dashboard.js";

interface Handlers {
  readonly health: HealthHandler;
  readonly metrics: RequestListener;
  readonly dashboard: RootDashboard;
}

export function openPort(address: ServeConfig["http"], handlers: Handlers): Promise<Listening> {
  return listen(route(address.host, handlers), address).catch((cause: unknown) => {
    throw new Error(`${textOf(cause)}; set FRACTAL_TREE_HTTP_PORT or FRACTAL_TREE_HTTP_HOST to another one`, { cause });
  });
}

/** On loopback a foreign name is DNS rebinding. Elsewhere scrapers and probes come by names that nobody lists. */
export function route(host: string, handlers: Handlers): RequestListener {
  const isLocal = isLoopback(host);
  return (request, response) => {
    try {
      // Some probes send no Host; a browser always does.
      if (isLocal && request.headers.host !== undefined) handlers.dashboard.guard.checkSite(request);
      answer(handlers, request, response);
    } catch (error) {
      sendError(response, error);
    }
  };
}

function answer({ health, metrics, dashboard }: Handlers, request: IncomingMessage, response: ServerResponse): void {
  if (health(request, response)) return;
  const [path = ""] = request.url?.split("?") ?? [];
  if (path === "/metrics") metrics(request, response);
  else if (dashboard.isEnabled && /^\/dashboard\/?$/.test(path)) dashboard.answer(request, response);
  else response.writeHead(404).end("There are /livez, /readyz, /metrics and, if it is enabled, /dashboard.\n");
}
