/** The public subpath `fractal-tree/gateway`: serves durable actors to browsers over HTTP. */
export { actorGateway } from "./web/gateway/actor-gateway.js";
export { expose } from "./web/gateway/expose.js";
export type { ActorGateway } from "./web/gateway/actor-gateway.js";
export type { ActorAccess, ExposedKind } from "./web/gateway/expose.js";
export type { ActorGatewayOptions } from "./web/gateway/options.js";
