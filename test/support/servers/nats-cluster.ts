/**
 * A cluster of NATS servers on 127.0.0.1 for tests. Each route between two of them runs through a proxy, so that servers
 * can be cut off from each other while their clients stay connected.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type NatsServer, startNatsServer } from "./nats-server.js";
import { PATIENCE_MS } from "../patience.js";
import { freePorts } from "../ports.js";
import { startTcpProxy, type TcpProxy } from "./tcp-proxy.js";

export interface NatsCluster extends AsyncDisposable {
  readonly servers: readonly NatsServer[];
  /** Client addresses of all servers. */
  readonly urls: readonly string[];
  /** Resolves when every server has a route to every other one. */
  whole(): Promise<void>;
  /** No message passes any more between this server and the others; clients notice nothing. */
  isolate(index: number, how?: Isolation): void;
  /** Ends every isolation. */
  heal(): void;
  stop(): Promise<void>;
}

export type Isolation =
  /** The routes stay open and what was sent arrives late, in a burst. */
  | "silent"
  /** The routes break and what was under way is lost. */
  | "broken";

/** The route that the server `from` opens to the server `to`. */
interface Route {
  readonly from: number;
  readonly to: number;
  readonly proxy: TcpProxy;
}

const POLL_MS = 50;

export interface NatsClusterOptions {
  /** @default false */
  readonly jetstream?: boolean;
  /** Added to the configuration of each server. */
  readonly config?: string;
}

export async function startNatsCluster(size = 3, options: NatsClusterOptions = {}): Promise<NatsCluster> {
  const { jetstream = false, config: shared = "" } = options;
  const ports = await freePorts(size);
  const routes = await startRoutes(ports);
  const configs = ports.map((port, index) => `${configOf(index, port, routes)}\n${shared}`);
  const servers = await Promise.all(configs.map((config) => startNatsServer({ config, jetstream })));
  const stop = async (): Promise<void> => {
    await Promise.all([...servers.map((server) => server.stop()), ...routes.map(({ proxy }) => proxy.close())]);
  };
  const cluster: NatsCluster = {
    servers,
    urls: servers.map(({ url }) => url),
    whole: () => untilWhole(servers),
    isolate: (index, how = "silent") => {
      for (const { proxy, from, to } of routes) if (from === index || to === index) isolate(proxy, how);
    },
    heal: () => routes.forEach(({ proxy }) => proxy.resume()),
    stop,
    [Symbol.asyncDispose]: stop,
  };
  await cluster.whole().catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return cluster;
}

function isolate(proxy: TcpProxy, how: Isolation): void {
  proxy.pause();
  if (how === "broken") proxy.cut();
}

/** Each pair of servers has one route, opened by the later of the two. */
async function startRoutes(ports: readonly number[]): Promise<readonly Route[]> {
  const pairs = ports.flatMap((_, from) => ports.slice(0, from).map((port, to) => ({ from, to, port })));
  return Promise.all(pairs.map(async ({ from, to, port }) => ({ from, to, proxy: await startTcpProxy(port) })));
}

function configOf(index: number, port: number, routes: readonly Route[]): string {
  const own = routes.filter(({ from }) => from === index);
  // JetStream wants a route of each server; one to itself is ignored.
  const to = own.length === 0 ? [port] : own.map(({ proxy }) => proxy.port);
  const addresses = to.map((each) => `"nats-route://127.0.0.1:${each}"`);
  // Servers tell each other their addresses and would then dial past the proxies: nobody listens at this one.
  return `server_name: n${index}
cluster { name: test, listen: "127.0.0.1:${port}", advertise: "127.0.0.1:1", routes: [${addresses.join(", ")}] }`;
}

async function untilWhole(servers: readonly NatsServer[]): Promise<void> {
  let counts: readonly number[] = [];
  for (const untilMs = Date.now() + PATIENCE_MS; Date.now() < untilMs; await sleep(POLL_MS)) {
    counts = await Promise.all(servers.map(countPeers));
    if (counts.every((count) => count === servers.length - 1)) return;
  }
  throw new Error(`the servers have routes to ${counts.join(", ")} others after ${PATIENCE_MS} ms`);
}

/** Counts the other servers that this one has a route to. From version 2.10 on, each of them has several routes. */
async function countPeers({ monitoringUrl }: NatsServer): Promise<number> {
  try {
    const { routes } = (await (await fetch(`${monitoringUrl}/routez`)).json()) as { routes: { remote_id: string }[] };
    return new Set(routes.map((route) => route.remote_id)).size;
  } catch {
    return 0;
  }
}
