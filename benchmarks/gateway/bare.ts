/** The lower bound: server-sent events with `node:http`, relayed between processes by `pg` or the NATS client. */
import type { ServerResponse } from "node:http";
import { connect } from "@nats-io/transport-node";
import { Client } from "pg";
import { listen } from "../../src/operations/dashboard/listen.js";
import { type Burst, produce } from "./chunks.js";
import type { ReplicaSettings } from "./replica.js";

interface Relay {
  publish(text: string): void;
  close(): Promise<void>;
}

export type Bare = Awaited<ReturnType<typeof openBare>>;

export async function openBare(settings: ReplicaSettings) {
  const readers = new Set<ServerResponse>();
  const relay = await openRelay(settings, (text) => {
    for (const reader of readers) reader.write(text);
  });
  const server = await listen((_request, response) => {
    readers.add(response.on("close", () => readers.delete(response)));
    response.writeHead(200, { "content-type": "text/event-stream" }).write('data: {"actor":0,"view":{}}\n\n');
  });
  return {
    url: async () => server.url,
    create: async (_ids: readonly string[], _bytes: number): Promise<void> => {},
    ask: async (run: string, burst: Burst): Promise<void> => {
      let offset = 0;
      void produce(burst, (chunk) => {
        relay.publish(`data: ${JSON.stringify({ actor: 0, chunk, run, offset: offset++ })}\n\n`);
      });
    },
    stop: async (): Promise<void> => {
      await server.close();
      await relay.close();
    },
  };
}

async function openRelay({ storage, nats, isHost }: ReplicaSettings, deliver: (text: string) => void): Promise<Relay> {
  if (storage === "memory") return { publish: deliver, close: async () => {} };
  if (nats !== undefined) {
    const connection = await connect({ servers: nats });
    if (!isHost) connection.subscribe("bare", { callback: (_error, message) => deliver(message.string()) });
    await connection.flush();
    return { publish: (text) => connection.publish("bare", text), close: () => connection.close() };
  }
  const client = new Client(storage).on("notification", ({ payload = "" }) => deliver(payload));
  await client.connect();
  let last: Promise<unknown> = client.query(isHost ? "set synchronous_commit = off" : "listen bare");
  await last;
  return {
    publish: (text) => void (last = last.then(() => client.query("select pg_notify('bare', $1)", [text]))),
    close: () => last.then(() => client.end()),
  };
}
