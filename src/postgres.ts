/** The public subpath `fractal-tree/postgres`: a tree's log, messages and task backlog on PostgreSQL. */
export { postgresLog } from "./log/postgres/postgres-log.js";
export { postgresBacklog } from "./services/backlog/postgres-backlog.js";
export { postgresTransport } from "./transport/postgres/postgres-transport.js";
export type { PostgresLog, PostgresLogOptions } from "./log/postgres/postgres-log.js";
export type { PostgresBacklogOptions } from "./services/backlog/postgres-backlog.js";
export type { TaskBacklog } from "./services/host/backlog/table.js";
export type { PostgresTransportOptions } from "./transport/postgres/postgres-transport.js";
