/** The public subpath `fractal-tree/gateway`: serves durable actors to browsers over HTTP. */
export { actorGateway } from "./gateway/actor-gateway.js";
export { expose } from "./gateway/expose.js";
export type { ActorGateway } from "./gateway/actor-gateway.js";
export type { ActorAccess, ExposedKind } from "./gateway/expose.js";
export type { ActorGatewayOptions } from "./gateway/options.js";
