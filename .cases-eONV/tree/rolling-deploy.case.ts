// The new process of a service starts before the old one is stopped: work that is under way at the old one ends well.
import { createNode, memoryTransport, type Node } from "fractal-tree";
import { sleep, verdict } from "./kit.js";
const transport = memoryTransport();
const orders = (version: string): Node =>
  createNode({
    path: "shop.orders",
    transport,
    commands: {
      place: async () => {
        await sleep(1_000);
        return version;
      },
    },
  });
const shop = createNode({ path: "shop", transport, children: [{ id: "orders" }] });
const [old, next] = [orders("v1"), orders("v2")];
await Promise.all([shop.start(), old.start()]);
await shop.until("SYNCHRONIZED");
const underWay = shop.tryCommand("orders", "place");
await sleep(100);
await next.start();
const [first, second] = [await underWay, await shop.tryCommand("orders", "place", null, { timeoutMs: 5_000 })];
verdict(first.status === "completed" && second.status === "completed" && second.value === "v2", [
  first.status,
  second.status,
]);
