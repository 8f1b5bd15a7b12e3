/** The machine that every variant runs: an order that counts its events and has a pending timer. */
import type * as XState from "xstate";

export const ADD = { type: "add", cents: 500 } as const;

/** Takes the module, because Restate runs the machine on its own copy of XState. */
export function orderMachine({ assign, setup }: typeof XState) {
  return setup({
    types: {
      context: {} as { customer: string; address: string; events: number; cents: number },
      events: {} as typeof ADD,
    },
  }).createMachine({
    id: "order",
    context: { customer: "customer-0000000017", address: "17 Example Street, 12345 Example Town", events: 0, cents: 0 },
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
