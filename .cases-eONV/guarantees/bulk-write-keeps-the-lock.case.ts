// A process imports 500 values at once (15 MB over a line of 1 MB/s) while it holds a lock: it keeps the lock, and each write is answered or clearly refused.
import { connect, createServer } from "node:net";
import { createNode, memoryLog } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { hosting, locks, stores } from "fractal-tree/services";
import { freePort, sleep, verdict, within } from "./kit.js";
import { natsServer } from "./nats.js";

const [port, way] = [await freePort(), await freePort()];
await natsServer(port);
createServer(async (near) => {
  const far = connect(port, "127.0.0.1").on("error", () => {});
  far.pipe(near.on("error", () => {}));
  let freeAt = 0;
  try {
    for await (const part of near) {
      freeAt = Math.max(freeAt, performance.now() - 200) + part.length / 1_000;
      if (freeAt > performance.now()) await sleep(freeAt - performance.now());
      far.write(part);
    }
  } catch {}
  far.destroy();
}).listen(way, "127.0.0.1");

const over = (at: number) => connectNats({ servers: `nats://127.0.0.1:${at}`, tree: "acme" });
const shop = createNode({ path: "shop", transport: await over(port), ...hosting(memoryLog()) });
const importer = createNode({ path: "shop.importer", transport: await over(way) });
await Promise.all([shop.start(), importer.start()]);

const held = await locks(importer).acquire("import");
const value = "x".repeat(30_000);
const outcomes: Record<string, number> = {};
const writes = Array.from({ length: 500 }, async (_, place) => {
  const outcome = await stores(importer)
    .put(`article/${place}`, value)
    .then(
      () => "answered",
      (error) => String(error.code),
    );
  outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
});
const isLate = (await within(50_000, Promise.all(writes))) === "late";
const { keys } = await stores(shop).health();
verdict(!isLate && held.isHeld && keys > 0 && keys === outcomes["answered"], {
  isHeld: held.isHeld,
  outcomes,
  written: keys,
  isLate,
});
