// A server that allows a connection too few subscriptions does not leave a node deaf without a word: it works, or a warning, its log or its error names the limit.
import { writeFileSync } from "node:fs";
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { scratchFolder, verdict } from "./kit.js";
import { freePort, natsServer } from "./nats.js";
const [port, dir] = [await freePort(), scratchFolder()];
writeFileSync(`${dir}/nats.conf`, "max_subscriptions: 10");
await natsServer(port, ["-c", `${dir}/nats.conf`]);
const told: string[] = [];
process.on("warning", (warning) => told.push(warning.message));
const note = (...what: unknown[]) =>
  void told.push(JSON.stringify(what, (_, value) => (value instanceof Error ? String(value) : value)));
const logger = { debug() {}, info: note, warn: note, error: note };
const transport = await connectNats({ servers: `nats://127.0.0.1:${port}`, tree: "shop" });
const ids = ["a", "b", "c", "d", "e", "f", "g", "h"];
const shop = createNode({ path: "shop", transport, logger, children: ids.map((id) => ({ id })) });
for (const node of [shop, ...ids.map((id) => createNode({ path: `shop.${id}`, transport, logger }))])
  node.start().catch((error) => told.push(String(error)));
const outcome = await shop.until("SYNCHRONIZED", { timeoutMs: 15_000 }).then(() => "works", String);
verdict(outcome === "works" || [outcome, ...told].some((text) => /subscriptions/i.test(text)), outcome);
