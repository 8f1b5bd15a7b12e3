/** A connection made as a node makes it, with the NATS client's own object beside the transport. */
import type { NatsConnection } from "@nats-io/transport-node";
import { connectNats, type NatsOptions } from "../../tree/transport/connect-nats.js";
import type { NatsTransport } from "../../tree/transport/nats.js";

export interface Line extends AsyncDisposable {
  readonly transport: NatsTransport;
  readonly connection: NatsConnection;
}

/** Refusals are findings here, not warnings. */
export async function openLine(nats: NatsOptions): Promise<Line> {
  const transport = (await connectNats({ onError: () => {}, ...nats })) as NatsTransport;
  const connection = transport.connection as unknown as NatsConnection;
  return { transport, connection, [Symbol.asyncDispose]: () => transport.close() };
}
