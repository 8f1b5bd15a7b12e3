/** Assembles the result of `connectApp`. */
import type { Logger } from "../../base/logging/logger.js";
import { INBOX_LEDGER } from "../../actors/state/postgres/inbox-schema.js";
import { sizeOf } from "../../base/postgres/connection-limit.js";
import type { Address } from "../../base/postgres/connections.js";
import { createPool } from "../../base/postgres/database.js";
import { schemaInUrl } from "../../base/postgres/schema-name.js";
import { SIGNAL_LEDGER } from "../../workflows/state/postgres-signals.js";
import { urlOf } from "../options/storage-address.js";
import type { ConnectedApp } from "./api.js";
import { connectedActors } from "./connected-actors.js";
import { connectedTasks } from "./connected-tasks.js";
import { connectedWorkflows } from "./connected-workflows.js";
import { PreparedDatabase } from "./prepared-database.js";
import { Writer } from "./writer.js";

export async function openConnectedApp(
  name: string,
  address: Address,
  logger: Logger | null,
  schema?: string,
): Promise<ConnectedApp> {
  const pool = address.pool ?? (await createPool(address.connectionString, 1));
  const claim = { name, urlSchema: schemaInUrl(urlOf(address)) ?? "public", isExplicit: schema !== undefined };
  const database = new PreparedDatabase(pool, schema ?? "fractal_tree", claim);
  const writer = new Writer(database, `${name}.connected`, logger);
  const closeOnce = async (): Promise<void> => {
    await writer.close();
    if (address.pool === undefined) await pool.end();
  };
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => (closing ??= closeOnce());
  try {
    await database.inspect();
  } catch (error) {
    await close();
    throw error;
  }
  if (address.pool !== undefined && sizeOf(pool) === 1) await createInboxes(database);
  return {
    name,
    tasks: connectedTasks(writer),
    actors: connectedActors(writer),
    workflows: connectedWorkflows(writer),
    close,
    [Symbol.asyncDispose]: close,
  };
}

/**
 * A transaction would hold the only connection, so these tables could not be created at their first use. A failure is
 * left to the call that needs them.
 */
async function createInboxes(database: PreparedDatabase): Promise<void> {
  for (const ledger of [INBOX_LEDGER, SIGNAL_LEDGER])
    if (database.isBehind(ledger)) await database.include(ledger).catch(() => {});
}
