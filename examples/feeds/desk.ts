// The root: it holds the symbols that users want, and gives each venue its own plan.
import type { MachineOptions } from "fractal-tree";
import { assign, setup } from "xstate";
import type { Plan } from "./venue.js";

type Wanted = { venue: string; symbol: string };

const without = (all: Wanted[], one: Wanted): Wanted[] =>
  all.filter(({ venue, symbol }) => venue !== one.venue || symbol !== one.symbol);

export const desk = setup({
  types: {
    context: {} as { wanted: Wanted[]; drops: number },
    events: {} as { type: "add"; wanted: Wanted } | { type: "remove"; wanted: Wanted } | { type: "dropped" },
  },
}).createMachine({
  id: "desk",
  context: { wanted: [], drops: 0 },
  initial: "open",
  states: { open: {} },
  on: {
    add: {
      actions: assign({ wanted: ({ context, event }) => [...without(context.wanted, event.wanted), event.wanted] }),
    },
    remove: { actions: assign({ wanted: ({ context, event }) => without(context.wanted, event.wanted) }) },
    dropped: { actions: assign({ drops: ({ context }) => context.drops + 1 }) },
  },
});

function planOf(wanted: Wanted[], id: string): Plan {
  return { symbols: wanted.filter(({ venue }) => venue === id).map(({ symbol }) => symbol), staleMs: 1_000 };
}

export const deskOptions: MachineOptions<typeof desk> = {
  document:
    ({ context }) =>
    (id: string) =>
      planOf(context.wanted, id),
};
