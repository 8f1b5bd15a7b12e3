// A page that takes a reference, listens with `on` and then sends an event hears what the machine emits for that event, as with a local XState actor. The client is connected all the time.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { actorKind, startApp } from "fractal-tree/app";
import { connectActors } from "fractal-tree/browser";
import { actorGateway, expose } from "fractal-tree/gateway";
import { emit, setup } from "xstate";
import { comesAbout } from "./gateway-kit.js";
import { verdict } from "./kit.js";

const checkout = actorKind(
  "checkout",
  setup({}).createMachine({ on: { pay: { actions: emit({ type: "redirect" }) } } }),
);
const app = await startApp({ name: "shop", storage: "memory", actors: [checkout] });
const exposed = expose(checkout, { allow: () => true, input: () => ({}), events: { pay: true }, emits: ["redirect"] });
const gateway = actorGateway(app, { authenticate: () => "ann", kinds: [exposed] });
const server = createServer(gateway.node).listen(0, "127.0.0.1");
await once(server, "listening");

const client = connectActors<any>(`http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`);
await client.ref("checkout", "earlier", { create: true }).ready;

const ORDERS = 10;
let heard = 0;
for (let order = 0; order < ORDERS; order++) {
  await app.actors.of(checkout).create(`order-${order}`);
  const ref = client.ref("checkout", `order-${order}`);
  ref.on("redirect", () => heard++);
  await ref.request({ type: "pay" });
  await ref.ready;
}
await comesAbout(10_000, () => heard === ORDERS);
verdict(heard === ORDERS, { sent: ORDERS, heard, connection: client.status });
