/** The machine that every variant runs: an order that counts its events and has a pending timer. */
import { randomUUID } from "node:crypto";
import type * as XState from "xstate";

export const ADD = { type: "add", cents: 500 } as const;

interface Item {
  readonly sku: string;
  readonly name: string;
  readonly quantity: number;
  readonly cents: number;
}

/** What a large order has in its context beside the fields of every order. */
export interface Contents {
  readonly items?: readonly Item[];
}

/** Returns 500 items of 100 bytes each as JSON. Their random ids keep the storage from compressing them away. */
export function largeContents(): Contents {
  const item = (): Item => ({ sku: randomUUID(), name: "An example article", quantity: 1, cents: 500 });
  return { items: Array.from({ length: 500 }, item) };
}

/** Takes the module, because Restate runs the machine on its own copy of XState. */
export function orderMachine({ assign, setup }: typeof XState, contents: Contents = {}) {
  return setup({
    types: {
      context: {} as { customer: string; address: string; events: number; cents: number },
      events: {} as typeof ADD,
    },
  }).createMachine({
    id: "order",
    context: {
      customer: "customer-0000000017",
      address: "17 Example Street, 12345 Example Town",
      events: 0,
      cents: 0,
      ...contents,
    },
    initial: "open",
    states: {
      open: {
        after: { 86_400_000: "expired" },
        on: {
          add: {
            actions: assign(({ context, event }) => ({
              events: context.events + 1,
              cents: context.cents + event.cents,
            })),
          },
        },
      },
      expired: { type: "final" },
    },
  });
}
