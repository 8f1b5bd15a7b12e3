/** The demo's actor. Its journal lists every event and timer that it has processed, in any state, so a repeat would show. */
import { assign, raise, setup } from "xstate";
import { actorKind } from "../../../actors.js";

/** The journal entries of an order's timers. */
export const TIMERS: readonly string[] = ["reminder", "shipment"];

const REMINDER_MS = 1_000;
const SHIPMENT_MS = 1_000;

type OrderEvent = { type: "add"; item: string } | { type: "pay" } | { type: "remind" };

const orderMachine = setup({
  types: { context: {} as { journal: readonly string[] }, events: {} as OrderEvent },
  actions: { record: assign({ journal: ({ context }, entry: string) => [...context.journal, entry] }) },
}).createMachine({
  id: "order",
  context: { journal: [] },
  entry: raise({ type: "remind" }, { delay: REMINDER_MS }),
  on: {
    add: { actions: { type: "record", params: ({ event }) => event.item } },
    pay: { target: ".paid", actions: { type: "record", params: "payment" } },
    remind: { actions: { type: "record", params: "reminder" } },
  },
  initial: "open",
  states: {
    open: {},
    paid: { after: { [SHIPMENT_MS]: { target: "shipped", actions: { type: "record", params: "shipment" } } } },
    shipped: {},
  },
});

export const order = actorKind("order", orderMachine);
