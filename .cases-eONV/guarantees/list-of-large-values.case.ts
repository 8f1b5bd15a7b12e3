// With a raised valueBytesMax, values that the store has accepted and gives one by one can be listed, too.
import { createNode, memoryLog } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { hosting, stores } from "fractal-tree/services";
import { freePort, verdict } from "./kit.js";
import { natsServer } from "./nats.js";

const port = await freePort();
await natsServer(port);
const connection = () => connectNats({ servers: `nats://127.0.0.1:${port}`, tree: "acme" });
const shop = createNode({
  path: "shop",
  transport: await connection(),
  ...hosting(memoryLog(), { store: { valueBytesMax: 900_000 } }),
});
const web = createNode({ path: "shop.web", transport: await connection() });
await Promise.all([shop.start(), web.start()]);

const store = stores(web);
await store.put("catalogue/a", "x".repeat(250_000));
await store.put("catalogue/b", "x".repeat(850_000));
await store.get("catalogue/b");
const listed = await store.list("catalogue/").then(({ entries }) => entries.length, String);
verdict(listed === 2, listed);
