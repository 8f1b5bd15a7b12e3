/** One server of a chat, on rooms or on socket.io. It broadcasts each message of a socket to that socket's room. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { liveKind, type RoomGapEvent, startApp } from "fractal-tree/app";
import { type WebSocket, WebSocketServer } from "ws";
import { setup } from "xstate";
import { serveParent } from "../app/remote.js";
import { programInput } from "../harness/child-process.js";
import { serveSocketIoChat } from "../peers/socket-io.js";
import { cpuMs } from "./load.js";

export interface ChatSettings {
  readonly product: "rooms" | "socket.io";
  readonly name: string;
  readonly storage: string;
  /** The URL of NATS for rooms, or of Redis for socket.io. Without it, messages go through PostgreSQL. */
  readonly broker?: string;
  readonly failoverMs?: number;
  /** Rooms write a socket's messages of one event-loop iteration together. */
  readonly corks?: boolean;
}

export interface ChatProcess {
  port(): Promise<number>;
  cpuMs(): Promise<number>;
}

interface Connection {
  readonly socket: { send(text: string): void };
}

type ChatEvent = { readonly type: "say"; readonly message: unknown } | RoomGapEvent;

const machine = setup({
  types: { input: {} as Connection, context: {} as Connection, events: {} as ChatEvent },
}).createMachine({
  context: ({ input }) => input,
  on: {
    say: { actions: ({ context, event }) => context.socket.send(JSON.stringify(["say", event.message])) },
    "room.gap": { actions: ({ context }) => context.socket.send('["reload"]') },
  },
});

function corked(socket: WebSocket, tcp: Socket): Connection["socket"] {
  return {
    send(text) {
      if (tcp.writableCorked === 0) {
        tcp.cork();
        setImmediate(() => tcp.uncork());
      }
      socket.send(text);
    },
  };
}

async function serveRooms(server: Server, { name, storage, broker, failoverMs, corks }: ChatSettings): Promise<void> {
  const app = await startApp({
    name,
    storage,
    schema: name,
    nats: broker,
    ...(failoverMs !== undefined && { failoverMs }),
  });
  const members = app.live.of(liveKind("member", machine, { publicContext: () => ({}) }));
  new WebSocketServer({ server }).on("connection", async (socket, request) => {
    const { id = "", room = "" } = Object.fromEntries(new URLSearchParams(request.url?.split("?")[1]));
    const here = await members.start(id, { socket: corks === true ? corked(socket, request.socket) : socket });
    await here.join(room);
    socket.on("message", (data: Buffer) => {
      const [, message] = JSON.parse(data.toString()) as readonly unknown[];
      void members.room(room).broadcast({ type: "say", message });
    });
    socket.send('["joined"]');
  });
}

const settings = programInput() as ChatSettings;
const http = createServer();
if (settings.product === "rooms") await serveRooms(http, settings);
else await serveSocketIoChat(http, settings.storage, settings.broker);
await once(http.listen(0, "127.0.0.1"), "listening");

serveParent({
  port: async () => (http.address() as AddressInfo).port,
  cpuMs: async () => cpuMs(),
} satisfies ChatProcess);
