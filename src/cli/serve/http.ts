/** The one HTTP port of `fractal-tree serve`. */
import type { RequestListener } from "node:http";
import { listen, type Listening } from "../../dashboard/listen.js";
import type { HealthHandler } from "../../index.js";
import { textOf } from "../../mishaps.js";
import type { ServeConfig } from "./config.js";
import type { RootDashboard } from "./dashboard.js";

interface Handlers {
  readonly health: HealthHandler;
  readonly metrics: RequestListener;
  readonly dashboard: RootDashboard;
}

export function openPort(address: ServeConfig["http"], handlers: Handlers): Promise<Listening> {
  return listen(route(handlers), address).catch((cause: unknown) => {
    throw new Error(`${textOf(cause)}; set FRACTAL_TREE_HTTP_PORT or FRACTAL_TREE_HTTP_HOST to another one`, { cause });
  });
}

function route({ health, metrics, dashboard }: Handlers): RequestListener {
  return (request, response) => {
    if (health(request, response)) return;
    const [path = ""] = request.url?.split("?") ?? [];
    if (path === "/metrics") metrics(request, response);
    else if (dashboard.isEnabled && /^\/dashboard\/?$/.test(path)) dashboard.answer(request, response);
    else response.writeHead(404).end("There are /livez, /readyz, /metrics and, if it is enabled, /dashboard.\n");
  };
}
