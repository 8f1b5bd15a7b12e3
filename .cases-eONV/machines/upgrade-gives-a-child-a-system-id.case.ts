// When a new version gives a running child a systemId, stored actors can reach the child by it, or the check before the deploy reports them.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { actorKind, actors, logActors } from "fractal-tree/actors";
import { createMachine, sendParent, sendTo, setup } from "xstate";
import { verdict } from "./kit.js";

const mailer = createMachine({ on: { mail: { actions: sendParent({ type: "mailed" }) } } });
const base = setup({ actors: { mailer } });
const before = actorKind(
  "order",
  base.createMachine({
    version: "1",
    invoke: { id: "mailer", src: "mailer" },
    initial: "open",
    states: {
      open: { on: { remind: { actions: sendTo("mailer", { type: "mail" }) }, mailed: "reminded" } },
      reminded: {},
    },
  }),
);
const after = actorKind(
  "order",
  base.createMachine({
    version: "2",
    invoke: { id: "mailer", systemId: "mailer", src: "mailer" },
    initial: "open",
    states: {
      open: {
        on: { remind: { actions: sendTo(({ system }) => system.get("mailer"), { type: "mail" }) }, mailed: "reminded" },
      },
      reminded: {},
    },
  }),
);
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
const log = memoryLog();
const state = () => logActors(log, { shards: 1 });
const first = await actors(node).host([before], { state: state() });
await actors(node).of(before).create("o-1");
await first.stop();

const { ok } = await actors(node).check([after], { state: state() });
if (!ok) verdict(true, "the check reports the change");
await actors(node).host([after], { state: state() });
const orders = actors(node).of(after);
await orders.create("o-2");
const fresh = await orders.send("o-2", { type: "remind" });
const stored = await orders.send("o-1", { type: "remind" });
verdict(stored.value === "reminded", { checkIsOk: ok, fresh: fresh.value, stored: stored.value });
