/** A process of the actors' chaos run: the root, a host, or the gateway that sends events and accounts for them. */
import { on } from "node:events";
import { setTimeout as after } from "node:timers/promises";
import {
  createClient,
  createNode,
  memberPath,
  memoryLog,
  pool,
  stopOnSignals,
  TransportUnavailableError,
} from "fractal-tree";
import { actors, logActors, postgresActors, StateManagerError } from "fractal-tree/actors";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { hosting } from "fractal-tree/services";
import type { StoredEvent } from "./database.js";
import { Gateway, type GatewayOptions } from "./gateway.js";
import { kindsOf } from "./kinds.js";

export interface Role extends GatewayOptions {
  readonly role: "root" | "host" | "gateway";
  readonly servers: readonly string[];
  /** Null to keep the actors, and the root's services, in JetStream. */
  readonly connectionString: string | null;
  /** Of the machines. */
  readonly version: number;
}

/** What the run asks of the gateway. Only `finish` is answered. */
export type GatewayCommand =
  | { readonly type: "burst" | "finish" }
  | { readonly type: "failover"; readonly lost: readonly StoredEvent[] };

const REPLICATED = { replicas: 3 };
/** Far less than a burst, so that the hub's outbox is full while it passes a burst on. */
const RELAY_OUTBOX_MAX = 200;

const { role, servers, connectionString, version, eventsPerSecond, patienceMs } = JSON.parse(
  process.argv[2] ?? "",
) as Role;
const transport = await untilReachable(() => connectNats({ servers: [...servers], tree: "actors" }));
const common = { transport, detection: "fast" } as const;
const kinds = kindsOf(version);
const tell = (message: object): Promise<unknown> => new Promise((resolve) => void process.send?.(message, resolve));

async function root(): Promise<void> {
  const log = connectionString === null ? jetStreamLog(transport, REPLICATED) : memoryLog();
  const node = createNode({ ...common, path: "shop", children: [pool("hosts")], ...hosting(log) });
  node.on("node.fenced", () => {});
  await node.start();
  await tell({});
  await node.ended;
}

async function host(): Promise<void> {
  await using state =
    connectionString === null
      ? logActors(jetStreamLog(transport, REPLICATED), { shards: 8 })
      : postgresActors({ connectionString, shards: 16 });
  const node = createNode({ ...common, path: memberPath("shop.hosts") });
  node.on("node.fenced", () => {});
  stopOnSignals(node);
  await node.start();
  await untilReachable(() => actors(node).host([kinds.account, kinds.ledger], { state }));
  await untilReachable(() => actors(node).host([kinds.relay], { state, maxOutbox: RELAY_OUTBOX_MAX }));
  await tell({});
  await node.ended;
}

/** A server may be down just when a process starts. Its platform would start the process again. */
async function untilReachable<Value>(start: () => Promise<Value>): Promise<Value> {
  for (;;) {
    try {
      return await start();
    } catch (error) {
      if (!(error instanceof StateManagerError || error instanceof TransportUnavailableError)) throw error;
      await after(200);
    }
  }
}

async function gateway(): Promise<void> {
  const client = createClient({ ...common, root: "shop", name: "gateway", commandTimeoutMs: patienceMs });
  const load = new Gateway(client, kinds, { eventsPerSecond, patienceMs });
  const commands = on(process, "message") as AsyncIterable<[GatewayCommand]>;
  await load.start();
  await tell({});
  for await (const [command] of commands) {
    if (command.type === "failover") load.afterFailover(command.lost);
    else if (command.type === "burst") load.burst();
    else return void (await tell(await load.finish()));
  }
}

process.once("disconnect", () => process.exit());
await { root, host, gateway }[role]();
await transport.close();
process.exit();
