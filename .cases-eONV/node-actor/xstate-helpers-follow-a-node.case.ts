// XState's waitFor and subscribe follow a node from before its start to its end, and a subscriber that throws harms nothing.
import { createNode, memoryTransport } from "fractal-tree";
import { waitFor } from "xstate";
import { sleep, verdict } from "./kit.js";

let uncaught = 0;
process.on("uncaughtException", (error) =>
  error.message === "a bug in a subscriber" ? uncaught++ : verdict(false, error.message),
);
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const transport = memoryTransport();
const shop = createNode({ path: "shop", transport, logger, children: [{ id: "orders", remote: true }] });
const orders = createNode({ path: "shop.orders", transport, logger });

const states = [orders.actor.getSnapshot().value];
let completions = 0;
orders.actor.subscribe(() => {
  throw new Error("a bug in a subscriber");
});
orders.actor.subscribe({
  next: ({ value }) => void (value !== states.at(-1) && states.push(value)),
  complete: () => void completions++,
});
const ready = waitFor(shop.actor, (snapshot) => snapshot.matches("SYNCHRONIZED"), { timeout: 20_000 });

await Promise.all([shop.start(), orders.start()]);
const readyChildren = (await ready).context.counts.ready;
await shop.stop();
await waitFor(orders.actor, (snapshot) => snapshot.matches("DEGRADED"), { timeout: 20_000 });
await orders.stop();
await sleep(100);

const path = states.filter((state) => state !== "CONNECTING").join(); // a leaf only passes through it
verdict(
  path === "DISCONNECTED,SYNCHRONIZED,DEGRADED,DISCONNECTED" &&
    readyChildren === 1 &&
    completions === 1 &&
    uncaught === 0,
  { states, readyChildren, completions, uncaught },
);
