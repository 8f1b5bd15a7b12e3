// A running invocation that waits for a sibling machine still sees it finish after one unrelated event has failed, because a failed step changes nothing.
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors } from "fractal-tree/actors";
import { createMachine, fromPromise, sendTo, setup, waitFor } from "xstate";
import { verdict } from "./kit.js";

const approval = createMachine({ initial: "pending", states: { pending: { on: { approve: "given" } }, given: {} } });
let isWaiting = (): void => {};
const waiting = new Promise<void>((resolve) => (isWaiting = resolve));
const machine = setup({
  actors: {
    approval,
    untilApproved: fromPromise(async ({ system }) => {
      const approved = waitFor(system.get("approval"), (snapshot) => snapshot.matches("given"));
      isWaiting();
      await approved;
    }),
  },
}).createMachine({
  invoke: { id: "approval", systemId: "approval", src: "approval" },
  on: {
    approve: { actions: sendTo("approval", { type: "approve" }) },
    note: { guard: ({ event }) => event.text.length > 0 },
  },
  initial: "held",
  states: { held: { invoke: { src: "untilApproved", onDone: "released" } }, released: {} },
});
const order = actorKind("order", machine);
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
await actors(node).host([order]);
const orders = actors(node).of(order);
await orders.create("o-1");
await waiting;

const refusal = await orders.send("o-1", { type: "note" }).then(
  () => "accepted",
  (error) => error.code,
); // it has no text
await orders.send("o-1", { type: "approve" });
await orders.until("o-1", "released", { timeoutMs: 15_000 }).catch(() => {});
const { value, summary } = await orders.explain("o-1");
verdict(value === "released", { refusal, value, summary });
