export type { SqlConnection, SqlPool } from "../../postgres/session.js";
