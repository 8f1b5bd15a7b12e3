// A root that keeps a queue of tasks in JetStream, and has a pool for the replicas of a service.
// Start `nats-server -js -sd nats-data -a 127.0.0.1`, and then this program and worker.ts in either order.
import { createNode, pool, stopOnSignals } from "fractal-tree";
import { jetStreamLog } from "fractal-tree/nats";
import { hosting } from "fractal-tree/services";
import { transport } from "./connect.js";

const shop = createNode({ path: "shop", transport, children: [pool("orders")], ...hosting(jetStreamLog(transport)) });
stopOnSignals(shop);
await shop.start();
await shop.ended;
await transport.close();
