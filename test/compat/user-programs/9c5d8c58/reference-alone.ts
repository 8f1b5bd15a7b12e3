// "`client.ref(kind, id, { create })` starts to watch an actor": nothing here subscribes, or reads before the actor exists.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { actorKind, startApp } from "fractal-tree/app";
import { connectActors } from "fractal-tree/browser";
import { actorGateway, expose } from "fractal-tree/gateway";
import { createMachine } from "xstate";

const cart = actorKind("cart", createMachine({ context: { items: ["gift"] } }));
await using app = await startApp({ name: "shop", storage: "memory", actors: [cart] });
const carts = expose(cart, { allow: () => true, input: () => ({}), events: {}, context: ({ context }) => context });
const gateway = actorGateway(app, { authenticate: () => ({ id: "ada" }), kinds: [carts] });
const server = createServer(gateway.node).listen(0, "127.0.0.1");
await once(server, "listening");

const client = connectActors<typeof gateway>(`http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`);
const ref = client.ref("cart", "ada", { create: true });
for (let tries = 0; (await app.actors.of(cart).get("ada")) === null; tries++) {
  assert.ok(tries < 300, "the reference has not created its actor");
  await sleep(100);
}
assert.deepEqual((await ref.ready).context, { items: ["gift"] });
client.close();
server.close().closeAllConnections();
