// A producer forwards a bad request body, 4.9 MB of empty objects, as an event far above the kind's 256 KiB. It is rejected or becomes a dead letter; a replica with a heap of 256 MB survives it and applies the next event.
import { spawnSync } from "node:child_process";
import { actorKind, connectApp, startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const order = actorKind(
  "order",
  createMachine({ initial: "open", states: { open: { on: { pay: "paid" } }, paid: {} } }),
);
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const start = (storage: string) => startApp({ name: "shop", storage, actors: [order], logger });

if (process.argv[2] !== undefined) {
  const app = await start(process.argv[2]);
  for (let n = 0; n < 100; n++, await sleep(200))
    if ((await app.actors.of(order).get("o-1"))?.value === "paid") process.exit(0);
  process.exit(1);
}

const { connectionString } = await postgresServer();
const first = await start(connectionString);
await first.actors.of(order).create("o-1");
await first.stop();

const shop = await connectApp({ name: "shop", storage: connectionString });
const items = Array.from({ length: 4_900_000 }).fill({});
const posted = await shop.actors
  .of("order")
  .post("o-1", { type: "note", items })
  .then(
    () => "accepted",
    () => "rejected",
  );
await shop.actors.of("order").post("o-1", { type: "pay" });
await shop.close();

const args = ["--max-old-space-size=256", ...process.execArgv, process.argv[1]!, connectionString];
const { status, signal, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 70_000 });
verdict(status === 0, { posted, replica: status ?? signal, isOutOfMemory: stderr.includes("heap out of memory") });
