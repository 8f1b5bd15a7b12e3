// The machine of the demo's parent. It keeps an order that arrives while its child `orders` is down, and passes it on
// once that child is up again. The child's machine is in examples/children/demo-child.mjs.
import { type NodeChildEvent, nodeChildren, sendToNode } from "fractal-tree";
import { setup } from "xstate";

export const shopMachine = setup({
  types: { events: {} as NodeChildEvent | { type: "order" } | { type: "finished" } },
  actors: { nodeChildren },
  guards: {
    ordersAre: ({ event }, status: string) =>
      event.type === "node.child" && event.id === "orders" && event.status === status,
  },
}).createMachine({
  invoke: { src: "nodeChildren" },
  initial: "closed",
  states: {
    closed: {
      on: {
        order: "holdingOrder",
        "node.child": { guard: { type: "ordersAre", params: "up" }, target: "open" },
      },
    },
    holdingOrder: { on: { "node.child": { guard: { type: "ordersAre", params: "up" }, target: "serving" } } },
    serving: {
      entry: sendToNode("orders", { type: "order" }),
      on: {
        finished: "open",
        "node.child": { guard: { type: "ordersAre", params: "down" }, target: "holdingOrder" },
      },
    },
    open: {
      on: {
        order: "serving",
        "node.child": { guard: { type: "ordersAre", params: "down" }, target: "closed" },
      },
    },
  },
});
