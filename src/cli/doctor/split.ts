/** Finds servers of one cluster that accept clients but cannot reach each other. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { NatsConnection } from "@nats-io/transport-node";
import { type Finding, judged } from "./finding.js";

const PROBE_EVERY_MS = 100;
const CURE = "the cluster is split: check the network between the servers, and their routes";

/** Sends messages from each connection to all others, because servers keep listing a dead route for 30 s or more. */
export async function checkSplit(
  connections: readonly NatsConnection[],
  { inboxPrefix = "_INBOX", timeoutMs }: { readonly inboxPrefix: string | undefined; readonly timeoutMs: number },
): Promise<Finding> {
  const subject = `${inboxPrefix}.${randomUUID()}`;
  const addresses = connections.map((connection) => connection.getServer());
  const servers = connections.map((connection) => {
    const unheard = new Set(addresses);
    connection.subscribe(subject, {
      callback: (error, message) => {
        if (error === null) unheard.delete(message.string());
      },
    });
    return { connection, address: connection.getServer(), unheard };
  });
  const deadlineMs = Date.now() + timeoutMs;
  do {
    for (const { connection, address } of servers) connection.publish(subject, address);
    await Promise.all(connections.map((connection) => connection.flush()));
    await sleep(PROBE_EVERY_MS);
    // Only missing permissions keep a connection from receiving its own message.
    if (servers.some(({ address, unheard }) => unheard.has(address))) return compareMembers(connections, inboxPrefix);
  } while (Date.now() < deadlineMs && servers.some(({ unheard }) => unheard.size > 0));

  const gaps = servers
    .filter(({ unheard }) => unheard.size > 0)
    .map(({ address, unheard }) => `${address} receives nothing from ${[...unheard].join(" and ")}`);
  return judged("cluster", gaps.join("; ") || "messages pass between all servers", [gaps.length > 0, "warn", CURE]);
}

/** Needs no permission, but sees a split only after the servers have dropped their routes. */
function compareMembers(connections: readonly NatsConnection[], inboxPrefix: string): Finding {
  const lists = new Set(connections.flatMap(({ info }) => info?.connect_urls?.toSorted().join(", ") ?? []));
  if (lists.size > 1) {
    const found = `the servers list different members: ${[...lists].join(" against ")}`;
    return { check: "cluster", status: "warn", found, cure: CURE };
  }
  const cure = `run this as a user that may publish and subscribe to ${inboxPrefix}.*`;
  return { check: "cluster", status: "skip", found: "this user cannot send a probe between the servers", cure };
}
