/** Checks of this process and of the NATS servers, by what they say of themselves. */
import { spokenDuration } from "../../../machines/state/spoken-duration.js";
import type { NatsConnection, ServerInfo } from "@nats-io/transport-node";
import { formatBytes } from "../format.js";
import { isLoopback } from "../loopback.js";
import { type Finding, isOlder, judged } from "./finding.js";

const PAYLOAD_MIN_BYTES = 1_048_576;
const ROUND_TRIP_MAX_MS = 100;
const SKEW_MAX_MS = 1_000;

export function checkNode(version = process.versions.node): Finding {
  return judged("node", `Node.js ${version}`, [isOlder(version, "20.19"), "fail", "install Node.js 20.19 or newer"]);
}

export async function checkServer(connection: NatsConnection): Promise<readonly Finding[]> {
  const [address, info] = [connection.getServer(), connection.info as ServerInfo];
  const roundTripMs = Math.min(await connection.rtt(), await connection.rtt(), await connection.rtt());
  return [
    judged(
      "server",
      `${address}: nats-server ${info.version}, round trip ${roundTripMs} ms`,
      [isOlder(info.version, "2.9"), "fail", "update nats-server to 2.9 or newer"],
      [
        roundTripMs > ROUND_TRIP_MAX_MS,
        "warn",
        "each call and decision takes several round trips: use a nearer server",
      ],
    ),
    judged("payload", `${address}: messages of up to ${formatBytes(info.max_payload)}`, [
      info.max_payload < PAYLOAD_MIN_BYTES,
      "warn",
      "set max_payload: 1MB in the server's configuration; the default limits of the services assume it",
    ]),
    checkSecurity(address, info),
  ];
}

export function checkSecurity(address: string, info: Pick<ServerInfo, "tls_required" | "auth_required">): Finding {
  const { tls_required: hasTls = false, auth_required: hasUsers = false } = info;
  const found = `${address}: ${hasTls ? "TLS" : "no TLS"} and ${hasUsers ? "credentials" : "no credentials"} required`;
  return judged("security", found, [
    !(hasTls && hasUsers) && !isLoopback(address.replace(/:\d+$/, "")),
    "warn",
    "require both: see docs/operations/nats.md",
  ]);
}

export function checkCluster(infos: readonly ServerInfo[]): Finding {
  const distinct = (of: (info: ServerInfo) => unknown): number => new Set(infos.map(of)).size;
  const clusters = distinct((info) => info.cluster ?? info.server_id);
  return judged(
    "cluster",
    `${infos.length} addresses lead to ${clusters === 1 ? "one cluster" : `${clusters} clusters`}`,
    [
      clusters > 1,
      "fail",
      "name servers of one cluster only: without routes between them, nodes cannot reach each other",
    ],
    [distinct((info) => info.max_payload) > 1, "warn", "give all servers the same max_payload"],
    [distinct((info) => info.version) > 1, "warn", "bring all servers to one version"],
  );
}

/** A time of the server's, and between which times of this machine it was taken, milliseconds since 1970. */
export interface ClockReading {
  readonly serverMs: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Only the difference that is certain counts: a slow answer is no wrong clock. */
export function checkClock({ serverMs, fromMs, untilMs }: ClockReading): Finding {
  const skewMs = Math.max(0, fromMs - serverMs, serverMs - untilMs);
  const way = serverMs > untilMs ? "behind" : "ahead of";
  const found = skewMs === 0 ? `within ${spokenDuration(untilMs - fromMs + 1)} of` : `${spokenDuration(skewMs)} ${way}`;
  const cure =
    "run NTP on both: roots without a log take their epoch from the clock, and delays of tasks and workflows count by it";
  return judged("clock", `this machine is ${found} the server`, [skewMs > SKEW_MAX_MS, "warn", cure]);
}
