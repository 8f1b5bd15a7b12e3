/** The public subpath `fractal-tree/postgres`: a tree's log and messages on PostgreSQL. */
export { postgresLog } from "./log/postgres/postgres-log.js";
export { postgresTransport } from "./transport/postgres/postgres-transport.js";
export type { PostgresLog, PostgresLogOptions } from "./log/postgres/postgres-log.js";
export type { PostgresTransportOptions } from "./transport/postgres/postgres-transport.js";
