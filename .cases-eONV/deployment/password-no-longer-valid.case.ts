// When a running server stops accepting a process's password, its health, its log or a warning says that the credentials are refused, and not only that the server cannot be reached.
import { writeFileSync } from "node:fs";
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { scratchFolder, sleep, verdict } from "./kit.js";
import { freePort, natsServer } from "./nats.js";
const [port, file] = [await freePort(), `${scratchFolder()}/nats.conf`];
const configure = (password: string) =>
  writeFileSync(file, `authorization { timeout: 30, users: [{ user: shop, password: ${password} }] }`);
configure("first");
const server = await natsServer(port, ["-c", file]);
const told: string[] = [];
process.on("warning", (warning) => told.push(warning.message));
const note = (...what: unknown[]) =>
  void told.push(JSON.stringify(what, (_, value) => (value instanceof Error ? String(value) : value)));
const transport = await connectNats({ servers: `nats://shop:first@127.0.0.1:${port}`, tree: "shop" });
const shop = createNode({ path: "shop", transport, logger: { debug() {}, info: note, warn: note, error: note } });
await shop.start();
configure("second");
server.kill("SIGHUP");
await sleep(10_000);
const { why } = shop.health;
verdict(
  [why, ...told].some((text) => /authoriz|authentic|credential|password/i.test(text)),
  why,
);
