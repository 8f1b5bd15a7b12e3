/** The public subpath `fractal-tree/nats`. */
export { tokenAuthenticator, usernamePasswordAuthenticator } from "@nats-io/transport-node";
export { jetStreamLog } from "./log/jet-stream-log.js";
export { credsAuthenticator, jwtAuthenticator, nkeyAuthenticator } from "./tree/transport/authenticators.js";
export { connectNats } from "./tree/transport/connect-nats.js";
export { natsTransport } from "./tree/transport/nats.js";
export {
  clientPermissions,
  formatNatsPermissions,
  natsPermissions,
  raftPermissions,
} from "./tree/transport/nats-permissions.js";
export type { JetStreamLogOptions } from "./log/jet-stream-log.js";
export type { NatsOptions } from "./tree/transport/connect-nats.js";
export type { NatsTransportOptions, NatsTransportSettings } from "./tree/transport/nats.js";
export type {
  ClientPermissionsOptions,
  NatsPermissions,
  NatsPermissionsOptions,
  RaftPermissionsOptions,
} from "./tree/transport/nats-permissions.js";
export type { NatsConnectionLike, NatsMessageLike, NatsStatusLike } from "./tree/transport/nats-connection.js";
