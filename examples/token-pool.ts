/** A pool that logs in to PostgreSQL with a token that rotates. Pass it to `startApp` as `storage`. */
import { readFile } from "node:fs/promises";
import { Pool } from "pg";

// Set PGHOST, PGUSER and PGDATABASE: a connectionString would override the function.
export const pool = new Pool({
  password: async () => (await readFile("token", "utf8")).trim(), // or your cloud's signer
});
