// A replica of the orders service: it joins the pool as soon as its worker is ready.
import { createNode, memberPath, serveHealth, stopOnSignals } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";

const transport = await connectNats({ servers: process.env.NATS_URL, tree: "acme" });
const pack = (sku) => `${sku} packed by ${process.env.VERSION}`;
const orders = createNode({
  path: memberPath("shop.orders"),
  transport,
  children: [{ id: "worker", start: ({ path }) => createNode({ path, transport, commands: { pack } }) }],
  commands: { order: (sku, { command }) => command("worker", "pack", sku) },
});
stopOnSignals(orders); // at SIGTERM it takes nothing new, finishes what it has, and leaves
await serveHealth(orders, { port: Number(process.env.PORT) });
await orders.start();
await orders.ended;
await transport.close();
