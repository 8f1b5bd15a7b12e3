// Streams a program's output from a pool of workers to WebSocket clients, without authentication.
//
//   session.ts   a machine for each connection, which reads the stream in one of its states
//   worker.ts    a member of the pool, which runs the program
//
// The generated test needs no server. Run each of these in its own terminal:
//
//   nats-server --jetstream --addr 127.0.0.1
//   npx tsx examples/console/server.ts
//   npx tsx examples/console/worker.ts seq 1000000000
//   npx wscat -c ws://127.0.0.1:3000
//
// Type "start", and later "stop". The program ends then, and also if the client disconnects. It waits while the client
// does not read.
import { randomUUID } from "node:crypto";
import { on, once } from "node:events";
import type { AddressInfo } from "node:net";
import { pool } from "fractal-tree";
import { startApp, stopOnSignals } from "fractal-tree/app";
import { type WebSocket, WebSocketServer } from "ws";
import { type Frame, session } from "./session.js";

const { NATS_URL = "nats://127.0.0.1:4222", PORT = "3000" } = process.env;
const app = await startApp({
  name: "console",
  storage: "jetstream",
  nats: NATS_URL,
  parts: { root: { children: [pool("workers")] } },
});

async function serve(socket: WebSocket): Promise<void> {
  const messages = on(socket, "message", { close: ["close"] }); // buffers while start waits
  // The callback waits while the connection's buffer is full. After an error, the socket closes, which ends the session.
  const send = (frame: Frame) => new Promise<void>((resolve) => socket.send(JSON.stringify(frame), () => resolve()));
  await using here = await app.live.of(session).start(randomUUID(), { client: { send } });
  void here.ended.then((why) => socket.close(4000, why));
  for await (const [data] of messages) {
    const type = String(data);
    if (type === "start" || type === "stop") await here.send({ type });
  }
}

const server = new WebSocketServer({ host: "127.0.0.1", port: Number(PORT), maxPayload: 1_024 });
server.on("connection", (socket) => {
  socket.on("error", () => socket.terminate());
  serve(socket).catch(() => socket.close(1011));
});
stopOnSignals(app, { before: () => server.close() });
await once(server, "listening");
console.log(`listening on ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
