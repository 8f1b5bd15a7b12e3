/** A node whose stop sends the signal in its argument, and never gets past `before`. */
import { createNode, memoryTransport, stopOnSignals } from "fractal-tree";

const shop = createNode({ path: "shop", transport: memoryTransport() });
stopOnSignals(shop, {
  before: () => new Promise(() => process.kill(process.pid, process.argv[2]) && console.log("survived")),
});
await shop.start();
console.log("ready");
