// The root declares the pool, and passes the gateways' calls to its members.
import { createNode, pool, serveHealth, stopOnSignals } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";

const transport = await connectNats({ servers: process.env.NATS_URL, tree: "acme" });
const shop = createNode({ path: "shop", transport, children: [pool("orders")] });
stopOnSignals(shop);
await serveHealth(shop, { port: Number(process.env.PORT) });
await shop.start();
await shop.ended;
await transport.close();
