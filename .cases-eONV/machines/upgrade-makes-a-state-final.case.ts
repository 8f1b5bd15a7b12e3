// When a new version makes a state final, a stored actor in that state goes on through onDone, or the check before the deploy reports it; it is not stuck in silence.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { actorKind, actors, logActors } from "fractal-tree/actors";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";

const before = actorKind(
  "order",
  createMachine({
    id: "order",
    version: "1",
    initial: "checkout",
    states: {
      checkout: {
        initial: "unpaid",
        states: { unpaid: { on: { pay: "paid" } }, paid: { on: { confirm: "#order.confirmed" } } },
      },
      confirmed: {},
    },
  }),
);
const after = actorKind(
  "order",
  createMachine({
    id: "order",
    version: "2",
    initial: "checkout",
    states: {
      checkout: {
        initial: "unpaid",
        states: { unpaid: { on: { pay: "paid" } }, paid: { type: "final" } },
        onDone: "confirmed",
      },
      confirmed: {},
    },
  }),
);
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
const log = memoryLog();
const state = () => logActors(log, { shards: 1 });
const first = await actors(node).host([before], { state: state() });
await actors(node).of(before).create("o-1");
await actors(node).of(before).send("o-1", { type: "pay" });
await first.stop();

const { ok } = await actors(node).check([after], { state: state() });
if (!ok) verdict(true, "the check reports the change");
await actors(node).host([after], { state: state() });
const orders = actors(node).of(after);
await orders.send("o-1", { type: "confirm" });
const { value, summary } = await orders.explain("o-1");
verdict(value === "confirmed", { checkIsOk: ok, value, summary });
