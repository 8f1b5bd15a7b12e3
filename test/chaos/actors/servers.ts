/** The servers of the actors' chaos run: one NATS server and PostgreSQL, or three NATS servers with JetStream. */
import { setTimeout as after } from "node:timers/promises";
import { startNatsCluster } from "../../support/servers/nats-cluster.js";
import { type NatsServer, startNatsServer } from "../../support/servers/nats-server.js";
import { Database, type StoredEvent } from "./database.js";

export const ACTOR_ENGINES = ["postgres", "jetstream"] as const;
export type ActorEngine = (typeof ACTOR_ENGINES)[number];

export interface Servers extends AsyncDisposable {
  readonly urls: readonly string[];
  /** Null with JetStream. */
  readonly connectionString: string | null;
  /** Kills a NATS server, and resolves when the next one may be killed. */
  crashNats(): Promise<void>;
  /** Ends PostgreSQL without a checkpoint, and resolves when it runs again. */
  crashPostgres(): Promise<void>;
  /** Replaces PostgreSQL by a replica that lags, and returns the events that this has lost. */
  failOver(whileLagging: () => Promise<void>): Promise<readonly StoredEvent[]>;
}

const DOWN_MAX_MS = 4_000;
/** How long a restarted JetStream server gets to catch up, so that two of three always have the streams. */
const CATCH_UP_MS = 10_000;

export async function startServers(engine: ActorEngine, random: () => number): Promise<Servers> {
  let isStopped = false;
  const crash = async (server: NatsServer): Promise<void> => {
    await server.kill();
    await after(random() * DOWN_MAX_MS);
    if (!isStopped) await server.restart();
  };
  const cluster = engine === "jetstream" ? await startNatsCluster(3, { jetstream: true }) : null;
  const servers = cluster?.servers ?? [await startNatsServer()];
  const postgres = engine === "postgres" ? await Database.start() : null;
  return {
    urls: servers.map(({ url }) => url),
    connectionString: postgres?.connectionString ?? null,
    crashNats: async () => {
      await crash(servers[Math.floor(random() * servers.length)] as NatsServer);
      if (cluster !== null && !isStopped) await cluster.whole().then(() => after(CATCH_UP_MS));
    },
    crashPostgres: async () => await postgres?.restart(random() * DOWN_MAX_MS),
    failOver: async (whileLagging) => (await postgres?.failOver(whileLagging)) ?? [],
    [Symbol.asyncDispose]: async () => {
      isStopped = true;
      await Promise.all([cluster?.stop() ?? servers[0]?.stop(), postgres?.[Symbol.asyncDispose]()]);
    },
  };
}
