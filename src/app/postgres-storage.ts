/** Opens everything that an application keeps in PostgreSQL. */
import { postgresActors } from "../actors/state/postgres/postgres-actors.js";
import { postgresLog } from "../log/postgres/postgres-log.js";
import { textOf } from "../mishaps.js";
import type { Address } from "../postgres/connections.js";
import { createPool, Database } from "../postgres/database.js";
import { isOutage } from "../postgres/errors.js";
import { postgresTransport } from "../transport/postgres/postgres-transport.js";
import type { Transport } from "../transport/transport.js";
import { postgresState } from "../workflows/state/postgres-state.js";
import { APP_LEDGER, claimSchema } from "./app-schema.js";
import type { Closers } from "./closers.js";
import { openNats } from "./nats.js";
import type { ResolvedAppOptions } from "./options.js";
import type { AppStorage } from "./storage.js";
import { timeoutsOf } from "./timeouts.js";
import { untilReachable } from "./waiting.js";

/** Actors and workflows share one pool. The log and the transport have a connection each beside it. */
const POOL_SIZE = 10;
const STATEMENT_TIMEOUT_MS = 30_000;

export async function openPostgres(
  address: Address,
  options: ResolvedAppOptions,
  closers: Closers,
  signal: AbortSignal,
): Promise<AppStorage> {
  const { name, schema = "fractal_tree", autoMigrate = true } = options;
  const { silenceMs, leaseMs } = timeoutsOf(options);
  const pool = address.pool ?? (await createPool(address.connectionString, POOL_SIZE));
  if (address.pool === undefined) closers.add({ close: () => pool.end() });
  const shared = { pool, schema, autoMigrate };
  const database = closers.add(new Database(shared, APP_LEDGER, STATEMENT_TIMEOUT_MS));
  const transport = closers.add(await openTransport(address, { ...options, schema }, signal));
  await untilReachable(() => claimSchema(database, name), isOutage, options, signal);
  const workflows = closers.add(postgresState({ ...shared, leaseMs }));
  await workflows.initialize();
  return {
    transport,
    log: closers.add(postgresLog({ ...address, schema, autoMigrate, silenceMs, leaseMs })),
    actors: closers.add(postgresActors(shared)),
    workflows,
  };
}

function openTransport(
  address: Address,
  options: ResolvedAppOptions & { readonly schema: string },
  signal: AbortSignal,
): Promise<Transport> {
  const { name, nats, listenUrl, schema, logger } = options;
  if (nats !== undefined) return openNats(options, signal);
  const onError = (err: Error): void => logger.warn({ event: "app.transportError", app: name, err }, textOf(err));
  const listening = listenUrl === undefined ? address : { connectionString: listenUrl };
  const connect = (): Promise<Transport> => postgresTransport({ ...listening, tree: name, namespace: schema, onError });
  return untilReachable(connect, isOutage, options, signal);
}
