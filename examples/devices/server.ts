// A back end for chargers on WebSockets, without authentication. It uses each kind of machine:
//
//   charger.ts   a live actor for each socket
//   site.ts      a supervised machine for each site, which shares a power limit among its chargers
//   session.ts   a durable actor for each session, which is billed once
//
// Read protocol.ts first. The two tests need no server. Set DATABASE_URL, and run each of these in its own terminal:
//
//   PORT=3001 npx tsx examples/devices/server.ts
//   PORT=3002 npx tsx examples/devices/server.ts
//   npx tsx examples/devices/device.ts north/cp-1 ws://127.0.0.1:3001 ws://127.0.0.1:3002
//   npx tsx examples/devices/device.ts north/cp-2 ws://127.0.0.1:3002 ws://127.0.0.1:3001
//   curl -X PUT 'http://127.0.0.1:3002/sessions/s-1?charger=cp-1&account=ada'
//   curl -X PUT 'http://127.0.0.1:3002/sessions/s-2?charger=cp-2&account=ada'
//
// Kill the first replica. The chargers pause until the site has moved, and then share its limit again. Press Enter in a
// charger's terminal, and /accounts/ada shows the bill.
import Fastify from "fastify";
import { startApp, stopOnSignals } from "fractal-tree/app";
import { WebSocketServer } from "ws";
import { z } from "zod";
import { charger } from "./charger.js";
import { connect } from "./connect.js";
import { account, session } from "./session.js";
import { sites } from "./site.js";

const { DATABASE_URL, PORT = "3001" } = process.env;
if (DATABASE_URL === undefined) throw new Error("set DATABASE_URL to the URL of a PostgreSQL database");
const http = Fastify({ logger: { level: "warn" } });
const app = await startApp({
  name: "grid",
  storage: DATABASE_URL,
  actors: [session, account],
  children: [sites],
  logger: http.log,
});
const sessions = app.actors.of(session);

new WebSocketServer({ server: http.server, maxPayload: 4_096 }).on("connection", (socket, { url = "/" }) => {
  socket.on("error", (error) => http.log.warn(error));
  connect(app, url, socket).catch(() => socket.close(1011));
});

const Order = z.object({ charger: z.string().min(1).max(64), account: z.string().min(1).max(64) });
type ById = { Params: { id: string } };

http.get("/chargers", () => app.live.of(charger).list());

http.put<ById>("/sessions/:id", async ({ params: { id }, query }, reply) => {
  const order = Order.safeParse(query);
  if (!order.success) return reply.code(400).send(order.error.issues);
  await sessions.create(id, { id, ...order.data });
  return reply.code(202).send();
});

http.get<ById>("/sessions/:id", async ({ params }, reply) => {
  const found = await sessions.get(params.id);
  if (found === null) return reply.code(404).send();
  return { state: found.value, wh: found.context.wh };
});

http.get<ById>("/accounts/:id", async ({ params }) => {
  const found = await app.actors.of(account).get(params.id);
  return { cents: found?.context.cents ?? 0 };
});

console.log(`listening on ${await http.listen({ host: "127.0.0.1", port: Number(PORT) })}`);
stopOnSignals(app, { server: http.server });
