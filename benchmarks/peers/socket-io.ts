/** socket.io with its PostgreSQL adapter as a peer. Its types are not there until it is installed. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Pool } from "pg";
import { requirePeer } from "./moleculer.js";

type Listener = (event: object, answer: (view: object) => void) => void;

interface Io {
  readonly sockets: { readonly adapter: { serverCount(): Promise<number> } };
  on(name: string, listener: Listener): void;
  to(room: string): { timeout(ms: number): { emitWithAck(name: string, event: object): Promise<unknown[]> } };
  serverSideEmitWithAck(name: string, event: object): Promise<unknown[]>;
}

interface Client {
  readonly id: string;
  on(name: string, listener: Listener): void;
}

export interface SocketIoServer {
  /** Connects clients from this process, and returns their ids. */
  connect(count: number): Promise<string[]>;
  untilTwoServers(): Promise<void>;
  askClient(id: string, event: object): Promise<void>;
  askServer(event: object): Promise<void>;
}

const ATTACHMENTS = "socket_io_attachments (id bigserial unique, created_at timestamptz default now(), payload bytea)";

/** The server and its clients answer every event with `view`. */
export async function openSocketIo(connectionString: string, view: object): Promise<SocketIoServer> {
  const { Server: IoServer } = requirePeer("socket.io") as { Server: new (http: Server, options: object) => Io };
  const { createAdapter } = requirePeer("@socket.io/postgres-adapter") as { createAdapter: (pool: Pool) => unknown };
  const { io: openClient } = requirePeer("socket.io-client") as { io: (url: string, options: object) => Client };
  const pool = new Pool({ connectionString });
  await pool.query(`create table if not exists ${ATTACHMENTS}`);
  const http = createServer();
  const io = new IoServer(http, { adapter: createAdapter(pool) });
  await once(http.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
  const reply: Listener = (_, answer) => answer(view);
  io.on("event", reply);

  function connectOne(): Promise<string> {
    const client = openClient(url, { transports: ["websocket"], forceNew: true });
    client.on("event", reply);
    return new Promise((resolve) => client.on("connect", () => resolve(client.id)));
  }

  return {
    connect: (count) => Promise.all(Array.from({ length: count }, connectOne)),
    untilTwoServers: async () => {
      while ((await io.sockets.adapter.serverCount()) < 2) await sleep(20);
    },
    askClient: async (id, event) => expectOne(await io.to(id).timeout(10_000).emitWithAck("event", event)),
    askServer: async (event) => expectOne(await io.serverSideEmitWithAck("event", event)),
  };
}

function expectOne(answers: readonly unknown[]): void {
  if (answers.length !== 1) throw new Error(`socket.io gave ${answers.length} answers instead of one`);
}
