// The lowest level: one node for each symbol, which knows its price and notices when that has gone stale.
import { type MachineTemplate, nodeDocument, type NodeDocumentEvent } from "fractal-tree";
import { assign, setup } from "xstate";

export type Tick = { type: "tick"; symbol: string; price: number };

export const quote = setup({
  types: {
    context: {} as { price: number | null; staleMs: number },
    events: {} as Tick | NodeDocumentEvent<{ staleMs: number }>,
  },
  actors: { nodeDocument },
  delays: { stale: ({ context }) => context.staleMs },
}).createMachine({
  id: "quote",
  context: { price: null, staleMs: 2_000 },
  invoke: { src: "nodeDocument" },
  on: {
    "node.document": { actions: assign(({ event }) => event.document) },
    tick: { target: ".live", actions: assign({ price: ({ event }) => event.price }) },
  },
  initial: "waiting",
  states: { waiting: {}, live: { after: { stale: "stale" } }, stale: {} },
});

export const template: MachineTemplate<typeof quote> = {
  machine: quote,
  machineOptions: { reported: ({ value }) => value },
};
