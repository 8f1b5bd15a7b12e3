// When PostgreSQL ends a connection just as it has opened (a restart, a failover or an operator), the actors' host keeps running and the event is applied.
import { connect, createServer } from "node:net";
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors, postgresActors } from "fractal-tree/actors";
import pg from "pg";
import { createMachine } from "xstate";
import { freePort, sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

process.on("uncaughtException", (error) => verdict(false, { processWouldEndWith: error.message }));
const server = await postgresServer();
const admin = new pg.Client({ connectionString: server.connectionString });
await admin.connect();
const endConnections = () =>
  admin.query(
    "select pg_terminate_backend(pid) from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid()",
  );

// Passes all bytes on unchanged. For one connection, the greeting and the farewell arrive together, as they do in a process that was busy meanwhile.
let isArmed = false;
const port = await freePort();
createServer((client) => {
  const upstream = connect(server.port, "127.0.0.1");
  for (const socket of [client, upstream]) socket.on("error", () => {});
  client.pipe(upstream);
  if (!isArmed) return void upstream.pipe(client);
  isArmed = false;
  let kept = Buffer.alloc(0);
  upstream.on("data", (bytes: Buffer) => {
    kept = Buffer.concat([kept, bytes]);
    if (kept.subarray(-6).equals(Buffer.from("Z\0\0\0\x05I", "latin1"))) void endConnections();
  });
  upstream.on("close", () => client.end(kept));
}).listen(port, "127.0.0.1");

const order = actorKind(
  "order",
  createMachine({ initial: "unpaid", states: { unpaid: { on: { pay: "paid" } }, paid: {} } }),
);
const shop = createNode({ path: "shop", transport: memoryTransport() });
await shop.start();
await actors(shop).host([order], {
  state: postgresActors({ connectionString: `postgresql://postgres@127.0.0.1:${port}/postgres`, shards: 1 }),
});
const orders = actors(shop).of(order);
await orders.create("o-1");

await endConnections();
await sleep(1_000);
isArmed = true;
const { value } = await orders.send("o-1", { type: "pay" }, { timeoutMs: 40_000 });
verdict(value === "paid", { value });
