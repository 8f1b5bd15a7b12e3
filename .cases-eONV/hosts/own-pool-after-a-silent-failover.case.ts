// With the application's own pg pool, actors work again after the open connections have gone silent and new ones succeed, as after a failover that moves an address.
import { connect, createServer, type Socket } from "node:net";
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors, postgresActors } from "fractal-tree/actors";
import pg from "pg";
import { createMachine } from "xstate";
import { freePort, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const server = await postgresServer();
const open: Socket[] = [];
const port = await freePort();
createServer((client) => {
  const upstream = connect(server.port, "127.0.0.1");
  for (const socket of [client, upstream]) socket.on("error", () => {});
  client.pipe(upstream).pipe(client);
  open.push(client);
}).listen(port, "127.0.0.1");

const pool = new pg.Pool({ connectionString: `postgresql://postgres@127.0.0.1:${port}/postgres` }).on(
  "error",
  () => {},
);
const order = actorKind("order", createMachine({ on: { touch: {} } }));
const shop = createNode({ path: "shop", transport: memoryTransport() });
await shop.start();
await actors(shop).host([order], { state: postgresActors({ pool, statementTimeoutMs: 1_000 }) });
const orders = actors(shop).of(order);
const ids = Array.from({ length: 200 }, (_, at) => `o-${at}`);
await Promise.all(ids.map((id) => orders.create(id, undefined, { timeoutMs: 60_000 })));
await Promise.all(Array.from({ length: 10 }, () => pool.query("select pg_sleep(0.2)")));

for (const client of open.splice(0)) client.unpipe().resume();
const answers = await Promise.allSettled(ids.map((id) => orders.send(id, { type: "touch" }, { timeoutMs: 45_000 })));
const failed = answers.filter((answer) => answer.status === "rejected");
verdict(failed.length === 0, {
  failed: failed.length,
  of: ids.length,
  newConnections: open.length,
  error: failed[0]?.reason.message,
});
