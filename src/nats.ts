/** The public subpath `fractal-tree/nats`. */
export { jetStreamLog } from "./log/jet-stream-log.js";
export { connectNats } from "./transport/connect-nats.js";
export { natsTransport } from "./transport/nats.js";
export {
  clientPermissions,
  formatNatsPermissions,
  natsPermissions,
  raftPermissions,
} from "./transport/nats-permissions.js";
export type { JetStreamLogOptions } from "./log/jet-stream-log.js";
export type { NatsOptions } from "./transport/connect-nats.js";
export type { NatsTransportOptions, NatsTransportSettings } from "./transport/nats.js";
export type {
  ClientPermissionsOptions,
  NatsPermissions,
  NatsPermissionsOptions,
  RaftPermissionsOptions,
} from "./transport/nats-permissions.js";
export type { NatsConnectionLike, NatsMessageLike, NatsStatusLike } from "./transport/nats-connection.js";
