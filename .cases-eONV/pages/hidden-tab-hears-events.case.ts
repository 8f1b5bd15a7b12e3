// A tab in the background, which reports that it is connected, hears the machine's emitted events when a load balancer without sticky sessions spreads its requests over three gateways.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { actorKind, startApp } from "fractal-tree/app";
import { connectActors } from "fractal-tree/browser";
import { actorGateway, expose } from "fractal-tree/gateway";
import { emit, setup } from "xstate";
import { comesAbout } from "./gateway-kit.js";
import { sleep, verdict } from "./kit.js";

const inbox = actorKind("inbox", setup({}).createMachine({ on: { deliver: { actions: emit({ type: "ring" }) } } }));
const app = await startApp({ name: "mail", storage: "memory", actors: [inbox] });
await app.actors.of(inbox).create("ann");

// Like those of three replicas, these gateways share the actors and nothing else.
const kinds = [expose(inbox, { allow: () => true, emits: ["ring"] })];
const gateways = [1, 2, 3].map(() => actorGateway(app, { authenticate: () => "ann", kinds }));
let turn = 0;
const server = createServer((request, response) => gateways[turn++ % 3]?.node(request, response)).listen(
  0,
  "127.0.0.1",
);
await once(server, "listening");

Object.assign(globalThis, { document: Object.assign(new EventTarget(), { hidden: true, visibilityState: "hidden" }) });
const client = connectActors<any>(`http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`);
const ref = client.ref("inbox", "ann");
let heard = 0;
ref.on("ring", () => heard++);
await ref.ready;

const SENT = 10;
for (let sent = 0; sent < SENT; sent++)
  await sleep(2_000).then(() => app.actors.of(inbox).send("ann", { type: "deliver" }));
await comesAbout(20_000, () => heard === SENT);
verdict(heard === SENT, { sent: SENT, heard, connection: client.status });
