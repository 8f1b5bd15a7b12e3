/** A connection made as a node makes it, with the NATS client's own object beside the transport. */
import type { NatsConnection } from "@nats-io/transport-node";
import { connectNats, connectToListed, credentials, type NatsOptions } from "../../tree/transport/connect-nats.js";
import type { NatsTransport } from "../../tree/transport/nats.js";

export interface Line extends AsyncDisposable {
  readonly transport: NatsTransport;
  readonly connection: NatsConnection;
}

export function openLine(nats: NatsOptions): Promise<Line> {
  return open(connectNats, nats);
}

/** Fails if this server rejects the connection, although another one of its cluster would accept it. */
export function openLineTo(server: string, nats: NatsOptions): Promise<Line> {
  // Credentials in the first address count for all.
  return open(connectToListed, { ...nats, ...credentials(nats), servers: server });
}

/** Refusals are findings here, not warnings. */
async function open(connect: typeof connectNats, nats: NatsOptions): Promise<Line> {
  const transport = (await connect({ onError: () => {}, ...nats })) as NatsTransport;
  const connection = transport.connection as unknown as NatsConnection;
  return { transport, connection, [Symbol.asyncDispose]: () => transport.close() };
}
