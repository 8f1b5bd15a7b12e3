/** socket.io with its PostgreSQL or Redis adapter as a peer. Its types are not there until it is installed. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Pool } from "pg";
import { requirePeer } from "./moleculer.js";

type Listener = (event: object, answer: (view: object) => void) => void;

interface Io {
  readonly sockets: { readonly adapter: { serverCount(): Promise<number> } };
  on(name: "connection", listener: (socket: Socket) => void): void;
  on(name: "event", listener: Listener): void;
  to(room: string): {
    emit(name: string, message: object): void;
    timeout(ms: number): { emitWithAck(name: string, event: object): Promise<unknown[]> };
  };
  serverSideEmitWithAck(name: string, event: object): Promise<unknown[]>;
}

interface Socket {
  readonly handshake: { readonly query: { readonly room: string } };
  join(room: string): void;
  emit(name: string): void;
  on(name: string, listener: Listener): void;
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
  const { io: openClient } = requirePeer("socket.io-client") as { io: (url: string, options: object) => Client };
  const http = createServer();
  const io = attach(http, await postgresAdapter(connectionString));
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

/** Broadcasts each message of a socket to the room that its URL names. */
export async function serveSocketIoChat(http: Server, connectionString: string, redisUrl?: string): Promise<void> {
  const io = attach(http, redisUrl === undefined ? await postgresAdapter(connectionString) : redisAdapter(redisUrl));
  io.on("connection", (socket) => {
    const { room } = socket.handshake.query;
    socket.join(room);
    socket.on("say", (message) => io.to(room).emit("say", message));
    socket.emit("joined");
  });
}

function attach(http: Server, adapter: unknown): Io {
  const { Server: IoServer } = requirePeer("socket.io") as { Server: new (http: Server, options: object) => Io };
  return new IoServer(http, { adapter });
}

async function postgresAdapter(connectionString: string): Promise<unknown> {
  const { createAdapter } = requirePeer("@socket.io/postgres-adapter") as { createAdapter: (pool: Pool) => unknown };
  const pool = new Pool({ connectionString });
  await pool.query(`create table if not exists ${ATTACHMENTS}`);
  return createAdapter(pool);
}

function redisAdapter(url: string): unknown {
  const { createAdapter } = requirePeer("@socket.io/redis-adapter") as {
    createAdapter: (publisher: object, subscriber: object) => unknown;
  };
  const { Redis } = requirePeer("ioredis") as { Redis: new (url: string) => object };
  return createAdapter(new Redis(url), new Redis(url));
}

function expectOne(answers: readonly unknown[]): void {
  if (answers.length !== 1) throw new Error(`socket.io gave ${answers.length} answers instead of one`);
}
