/** Gives each request the routes that serve it: those of one node, or of the replica that a function returns at the time. */
import { actors } from "../../actors/cluster/actors.js";
import type { Actors } from "../../actors/cluster/api.js";
import { INTERNALS } from "../../actors/cluster/subscription.js";
import type { App } from "../../app/api.js";
import { type AppGetter, CLOSING } from "../../app/app-getter.js";
import { whenAborted } from "../../base/async/abort.js";
import { propertyOf, surface } from "../../base/mishaps.js";
import type { Endpoint } from "../../node-api/node.js";
import type { GatewaySettings } from "./options.js";
import { Routes } from "./routes.js";

export type GatewayApp = { readonly node: Endpoint } | Endpoint | AppGetter;

export interface RoutesSource {
  readonly settings: GatewaySettings;
  /** Returns null if there is no replica to serve the request. Never rejects. */
  current(): Routes | Promise<Routes | null>;
  close(): void;
}

/** @throws InvalidOptionError */
export function routesSource(app: GatewayApp, settings: GatewaySettings): RoutesSource {
  if (typeof app === "function") return new FollowingSource(app, settings);
  const routes = routesOf(app, settings);
  return { settings, current: () => routes, close: () => routes.close() };
}

/** An application's own `actors` work also if another copy of this package has started it. */
function routesOf(app: Exclude<GatewayApp, AppGetter>, settings: GatewaySettings): Routes {
  const node = (propertyOf(app, "node") ?? app) as Endpoint;
  const own = propertyOf(app, "actors");
  const isOwn = typeof own === "object" && own !== null && INTERNALS in own;
  return new Routes(node, isOwn ? (own as unknown as Actors) : actors(node), settings);
}

class FollowingSource implements RoutesSource {
  readonly settings: GatewaySettings;
  readonly #getApp: AppGetter;
  #served: { readonly app: App; readonly routes: Routes } | null = null;
  #lastFailure: unknown;
  #isClosed = false;

  constructor(getApp: AppGetter, settings: GatewaySettings) {
    this.settings = settings;
    this.#getApp = getApp;
    const closing = (getApp as { readonly [CLOSING]?: AbortSignal })[CLOSING];
    // A server that closes waits for its streams.
    if (closing !== undefined) whenAborted(closing, () => this.close());
  }

  async current(): Promise<Routes | null> {
    try {
      const app = this.#isClosed ? null : await this.#getApp();
      if (app === null || this.#isClosed) return null;
      if (this.#served?.app === app) return this.#served.routes;
      this.#served?.routes.close();
      this.#served = { app, routes: routesOf(app, this.settings) };
      return this.#served.routes;
    } catch (thrown) {
      if (thrown !== this.#lastFailure) surface(thrown, "the gateway has no application");
      this.#lastFailure = thrown;
      return null;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#served?.routes.close();
  }
}
