/** Reads a NATS server's own counters. */
import type { NatsServer } from "../../test/support/servers/nats-server.js";

/** Returns how many messages were published to the server since its start. A broadcast counts once. */
export async function countMessages({ monitoringUrl }: NatsServer): Promise<number> {
  const response = await fetch(`${monitoringUrl}/varz`);
  return ((await response.json()) as { readonly in_msgs: number }).in_msgs;
}
