import type { IncomingMessage, ServerResponse } from "node:http";
import type { GatewayTypes } from "../browser/wire.js";
import type { ExposedKind } from "./expose.js";
import { serveFetch } from "./fetch-adapter.js";
import { serveNode } from "./node-adapter.js";
import { type ActorGatewayOptions, resolveGatewayOptions } from "./options.js";
import { type GatewayApp, routesSource } from "./routes-source.js";

/** Serves durable actors to browsers. Use the one handler that fits your server. */
export interface ActorGateway<Kinds = unknown> extends GatewayTypes<Kinds>, Disposable {
  /** The handler for frameworks that work with `Request` and `Response`. It never rejects. */
  readonly fetch: (request: Request) => Promise<Response>;
  /** The handler for `createServer(gateway.node)` and Express's `app.use(gateway.node)`. It calls `next` for other paths. */
  readonly node: (request: IncomingMessage, response: ServerResponse, next?: () => void) => void;
  /** The handler for Fastify: `server.all("/actors/*", gateway.fastify)`. */
  readonly fastify: (
    request: { readonly raw: IncomingMessage; readonly body: unknown },
    reply: { readonly raw: ServerResponse; hijack(): unknown },
  ) => void;
  /** Ends all streams, and answers later requests with 503, so browsers go to another replica. A stop of the application does the same. */
  close(this: void): void;
}

type KindsByName<Kinds extends readonly ExposedKind[]> = {
  readonly [Exposed in Kinds[number] as NonNullable<Exposed["~name"]>]: NonNullable<Exposed["~types"]>;
};

/**
 * Creates the HTTP handlers through which `fractal-tree/browser` uses the exposed kinds of actors. It takes an
 * application, the function from `sharedApp`, a node or a client. Run it on every replica: any replica serves any browser.
 *
 * @throws InvalidOptionError
 */
export function actorGateway<User = never, const Kinds extends readonly ExposedKind[] = readonly ExposedKind[]>(
  app: GatewayApp,
  options: ActorGatewayOptions<User, Kinds>,
): ActorGateway<KindsByName<Kinds>> {
  const settings = resolveGatewayOptions(options as unknown as ActorGatewayOptions<unknown>);
  const routes = routesSource(app, settings);
  const close = (): void => routes.close();
  return {
    fetch: (request) => serveFetch(routes, request),
    node: (request, response, next) => serveNode(routes, request, response, next),
    fastify: ({ raw, body }, reply) => {
      reply.hijack();
      serveNode(routes, Object.assign(raw, { body }), reply.raw);
    },
    close,
    [Symbol.dispose]: close,
  };
}
