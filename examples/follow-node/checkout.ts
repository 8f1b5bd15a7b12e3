// A machine outside the tree that is open only while a node is SYNCHRONIZED. It needs no server.
import { createNode, memoryTransport } from "fractal-tree";
import { createActor, fromObservable, sendTo, setup } from "xstate";

const shop = createNode({ path: "shop", transport: memoryTransport() });
const machine = setup({ actors: { node: fromObservable(() => shop.actor) } }).createMachine({
  invoke: {
    src: "node",
    onSnapshot: [
      { guard: () => shop.actor.getSnapshot().matches("SYNCHRONIZED"), target: ".open" },
      { target: ".closed" },
    ],
  },
  on: { diskFull: { actions: sendTo(shop.actor, { type: "fault.raised", reason: "disk full" }) } },
  initial: "closed",
  states: { closed: {}, open: {} },
});
const checkout = createActor(machine).start();
await shop.start();
console.log(checkout.getSnapshot().value); // open
checkout.send({ type: "diskFull" });
console.log(checkout.getSnapshot().value); // closed
await shop.stop();
