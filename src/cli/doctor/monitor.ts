/** Checks that need a server's monitoring port. */
import { unescape } from "node:querystring";
import { type Finding, judged } from "./finding.js";
import { checkClock } from "./servers.js";

/** The parts of `/varz` that are checked. */
export interface Varz extends Readonly<Record<"connections" | "max_connections" | "slow_consumers", number>> {
  readonly now: string;
  readonly server_name: string;
  readonly leaf?: { readonly remotes?: readonly unknown[] };
  readonly jetstream?: { readonly config?: JetStreamConfig };
}

interface JetStreamConfig {
  readonly store_dir: string;
  /** Nanoseconds. Missing before nats-server 2.10, which syncs every two minutes. */
  readonly sync_interval?: number;
  readonly sync_always?: boolean;
}

/** Where the root's log is stored. */
export interface Copies {
  readonly replicas: number;
  /** The name of the server that leads the stream, in a cluster. */
  readonly server: string | undefined;
  readonly isAsync: boolean;
}

/** The server's default `store_dir` is `nats/jetstream` in the system's temporary folder. */
const DEFAULT_STORE = /[\\/](?:te?mp|T)[\\/]nats[\\/]jetstream$/i;
const SYNC_ALWAYS = "set sync_interval: always in the jetstream block of each server";

export async function checkMonitor(url: string, timeoutMs: number): Promise<{ varz: Varz; findings: Finding[] }> {
  const fromMs = Date.now();
  const varz = await readVarz(url, timeoutMs);
  const limits = judged(
    "limits",
    `${varz.connections} of ${varz.max_connections} connections, ${varz.slow_consumers} slow consumers`,
    [varz.max_connections > 0 && varz.connections > 0.8 * varz.max_connections, "warn", "raise max_connections"],
    [
      varz.slow_consumers > 0,
      "warn",
      "the server has disconnected processes that did not read: look for node.stalled in their logs",
    ],
  );
  return { varz, findings: [checkClock({ serverMs: Date.parse(varz.now), fromMs, untilMs: Date.now() }), limits] };
}

/** Credentials in the URL go into a header: `fetch` would reject them with an error that quotes the URL. */
async function readVarz(address: string, timeoutMs: number): Promise<Varz> {
  const url = new URL("/varz", address);
  const userInfo = unescape(`${url.username}:${url.password}`);
  url.username = url.password = "";
  const headers = userInfo === ":" ? {} : { authorization: `Basic ${Buffer.from(userInfo).toString("base64")}` };
  const response = await fetch(url, { headers, signal: AbortSignal.timeout(timeoutMs) });
  if (!response.ok) throw new Error(`${url.href} answers with status ${response.status}`);
  return (await response.json()) as Varz;
}

/** Whether acknowledged decisions survive a power failure or a reboot. */
export function checkDurability({ replicas, server, isAsync }: Copies, varz: Varz | undefined): Finding {
  const isOfStream = replicas > 1 || server === undefined || server === varz?.server_name;
  const config = isOfStream ? varz?.jetstream?.config : undefined;
  const copies = replicas === 1 ? "one copy" : `${replicas} copies`;
  if (config === undefined) {
    const cure = `give --monitor for a server that stores it; unless done already, ${SYNC_ALWAYS}`;
    return { check: "durability", status: "skip", found: `${copies}, which may not be synced to disk`, cure };
  }
  const isSynced = config.sync_always === true && !isAsync;
  const when = isSynced ? "at each write" : `every ${(config.sync_interval ?? 120e9) / 1e9} s`;
  const update = config.sync_interval === undefined && !isSynced ? " (sync_interval needs nats-server 2.10)" : "";
  const risks = [
    ...(DEFAULT_STORE.test(config.store_dir) ? ["set store_dir: a reboot may empty the temporary folder"] : []),
    ...(isSynced ? [] : [`a power failure of one server can lose acknowledged writes: ${SYNC_ALWAYS}${update}`]),
  ];
  const found = `${copies} in ${config.store_dir}, synced to disk ${when}`;
  return judged("durability", found, [risks.length > 0, "warn", risks.join("; ")]);
}

/** Whether the server is known to connect to a hub. */
export function isLeaf(varz: Varz | undefined): boolean {
  return (varz?.leaf?.remotes ?? []).length > 0;
}
