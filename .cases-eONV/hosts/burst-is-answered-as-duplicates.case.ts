// Twenty different events that are sent at once to an actor with a context of 100 kB are each answered as new, with the state right after that event.
import { createClient, createNode } from "fractal-tree";
import { actorKind, actors } from "fractal-tree/actors";
import { connectNats } from "fractal-tree/nats";
import { assign, createMachine } from "xstate";
import { verdict } from "./kit.js";
import { freePort, natsServer } from "./nats.js";

const port = await freePort();
await natsServer(port);
const connect = () => connectNats({ servers: `nats://127.0.0.1:${port}`, tree: "shop" });
const take = { actions: assign({ number: ({ context }: any) => context.number + 1 }) };
const desk = actorKind("desk", createMachine({ context: { number: 0, notes: "x".repeat(100_000) }, on: { take } }));
const shop = createNode({ path: "shop", transport: await connect() });
await shop.start();
await actors(shop).host([desk]);

const desks = actors(createClient({ root: "shop", name: "api", transport: await connect() })).of(desk);
await desks.create("d-1");
const answers = await Promise.all(
  Array.from({ length: 20 }, (_, at) =>
    desks.send("d-1", { type: "take" }, { idempotencyKey: `ticket-${at}`, timeoutMs: 50_000 }),
  ),
);
const numbers = answers.map(({ context }) => context.number);
const duplicates = answers.filter(({ isDuplicate }) => isDuplicate).length;
verdict(duplicates === 0 && numbers.every((number, at) => number === at + 1), {
  duplicates,
  numbers: numbers.join(" "),
});
