/** `connectApp`: checks the options, and only then loads the code for PostgreSQL. */
import { resolveLogger } from "../../base/logging/resolve-logger.js";
import { knownOptions } from "../../base/option-checks.js";
import { quotedSchema } from "../../base/postgres/schema-name.js";
import { assertToken } from "../../tree/protocol/path.js";
import { databaseAddressOf } from "../options/storage-address.js";
import type { ConnectAppOptions, ConnectedApp } from "./api.js";

/**
 * Connects to an application on PostgreSQL in order to write work: tasks, actors and their events, runs and signals. It
 * runs nothing, and needs no running replica. It opens at most one connection, and works behind a transaction pooler.
 *
 * @throws InvalidOptionError, also if the database records another name; StateManagerError if the database cannot be
 * used, or if neither a replica nor `fractal-tree migrate` has prepared it
 * @example
 * ```ts
 * await using shop = await connectApp({ name: "shop", storage: process.env["DATABASE_URL"] });
 * await shop.tasks.create({ type: "email", input: { to: "ann@example.org" } });
 * ```
 */
export async function connectApp(options: ConnectAppOptions): Promise<ConnectedApp> {
  knownOptions(options, ["name", "storage", "schema", "logger"]);
  const { name, storage, schema } = options;
  assertToken("name", name);
  if (schema !== undefined) quotedSchema(schema);
  const address = databaseAddressOf(storage);
  const logger = options.logger === undefined ? null : resolveLogger(options.logger);
  const { openConnectedApp } = await import("./connected-app.js");
  return await openConnectedApp(name, address, logger, schema);
}
