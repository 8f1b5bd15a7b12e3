/** The public subpath `fractal-tree/postgres`: a tree's log, messages and task backlog on PostgreSQL. */
export { postgresLog } from "./log/postgres/postgres-log.js";
export { postgresBacklog } from "./tasks/backlog/postgres-backlog.js";
export { postgresTransport } from "./tree/transport/postgres/postgres-transport.js";
export type { PostgresLog, PostgresLogOptions } from "./log/postgres/postgres-log.js";
export type { PostgresBacklogOptions } from "./tasks/backlog/postgres-backlog.js";
export type { TaskBacklog } from "./tasks/backlog/table.js";
export type { PostgresTransportOptions } from "./tree/transport/postgres/postgres-transport.js";
