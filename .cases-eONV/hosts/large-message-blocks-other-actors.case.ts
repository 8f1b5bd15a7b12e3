// A message between actors that is too large for the NATS server fails its step or becomes a dead letter, and does not hold up the messages of other actors.
import { writeFileSync } from "node:fs";
import { createNode } from "fractal-tree";
import { actorKind, actors, sendToActor } from "fractal-tree/actors";
import { connectNats } from "fractal-tree/nats";
import { createMachine } from "xstate";
import { scratchFolder, verdict } from "./kit.js";
import { freePort, natsServer } from "./nats.js";

const [port, dir] = [await freePort(), scratchFolder()];
writeFileSync(`${dir}/nats.conf`, "max_payload: 131072");
await natsServer(port, ["-c", `${dir}/nats.conf`]);
const connect = () => connectNats({ servers: `nats://127.0.0.1:${port}`, tree: "shop" });
const invoice = actorKind(
  "invoice",
  createMachine({ initial: "open", states: { open: { on: { file: "filed" } }, filed: {} } }),
);
const bill = sendToActor(
  "invoice",
  ({ event }: any) => event.id,
  ({ event }: any) => ({ type: "file", pdf: new Uint8Array(event.bytes) }),
);
const order = actorKind("order", createMachine({ on: { bill: { actions: bill } } }));
const shop = createNode({ path: "shop", transport: await connect() });
await shop.start();
const billing = createNode({ path: "shop.billing", transport: await connect() });
await billing.start();
await Promise.all([actors(shop).host([order]), actors(billing).host([invoice])]);
const [orders, invoices] = [actors(shop).of(order), actors(shop).of(invoice)];
for (const id of ["large", "small"]) await Promise.all([orders.create(id), invoices.create(id)]);

await orders.send("large", { type: "bill", id: "large", bytes: 200_000 }).catch(() => {});
await orders.send("small", { type: "bill", id: "small", bytes: 10 });
const isFiled = await invoices.until("small", "filed", { timeoutMs: 25_000 }).then(
  () => true,
  () => false,
);
verdict(isFiled, { isFiled, undelivered: (await orders.explain("small")).undelivered });
