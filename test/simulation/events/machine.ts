/** The user's machine that every node but a relay runs. It sends numbered items on request, and reports those that it gets. */
import { type AnyStateMachine, enqueueActions, fromCallback, sendParent, setup } from "xstate";
import { type Node, nodeOf, sendToNode } from "../../../src/index.js";
import type { Flow } from "./plan.js";

export interface Item {
  readonly type: "item";
  readonly id: number;
  readonly to: string;
  readonly padding: string;
}

/** Makes the machine send `count` items in one step. */
export interface Order {
  readonly type: "order";
  readonly flow: Flow;
  readonly count: number;
  readonly bytes: number;
}

export interface MachinePort {
  /** Returns the function to call when the machine stops. */
  started(node: Node, send: (order: Order) => void): () => void;
  /** Returns the id of the new item. */
  sends(node: Node, target: string): number;
  applied(node: Node, id: number): void;
}

export function createItemMachine(port: MachinePort): AnyStateMachine {
  return setup({
    types: { events: {} as Item | Order },
    actors: { orders: fromCallback(({ system, sendBack }) => port.started(nodeOf(system), sendBack)) },
  }).createMachine({
    invoke: { src: "orders" },
    on: {
      item: { actions: ({ system, event }) => port.applied(nodeOf(system), event.id) },
      order: {
        actions: enqueueActions(({ system, event: { flow, count, bytes }, enqueue }) => {
          for (let index = 0; index < count; index++) {
            const id = port.sends(nodeOf(system), flow.to);
            const item: Item = { type: "item", id, to: flow.to, padding: "x".repeat(bytes) };
            if (flow.usesSendParent) enqueue(sendParent(item));
            else enqueue(sendToNode(flow.to, item));
          }
        }),
      },
    },
  });
}
