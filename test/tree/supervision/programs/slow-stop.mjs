/** A node whose stop repeats the signal, and never gets past `before`. */
import { createNode, memoryTransport, stopOnSignals } from "fractal-tree";

const shop = createNode({ path: "shop", transport: memoryTransport() });
stopOnSignals(shop, {
  before: () => new Promise(() => process.kill(process.pid, "SIGTERM") && console.log("survived")),
});
await shop.start();
console.log("ready");
