// A charging session: a durable actor, which outlives connections and replicas.
import { actorKind, callLive } from "fractal-tree/app";
import { assign, setup } from "xstate";
import { charger } from "./charger.js";

export const ABANDONED_MS = 3_600_000;
const CENTS_PER_KWH = 40;

type Order = { id: string; charger: string; wh: number };

const machine = setup({
  types: {
    input: {} as Order,
    context: {} as { order: Order; wh: number; cents: number },
    events: {} as { type: "meter" | "finished"; wh: number },
  },
  actors: { tellCharger: callLive(charger) },
  actions: { record: assign({ wh: ({ context, event }) => Math.max(context.wh, event.wh) }) },
}).createMachine({
  context: ({ input }) => ({ order: input, wh: 0, cents: 0 }),
  initial: "starting",
  // A reading can arrive before the answer to the start.
  on: { meter: { target: ".charging", actions: "record" }, finished: { target: ".billed", actions: "record" } },
  states: {
    starting: {
      invoke: {
        src: "tellCharger",
        input: ({ context: { order } }) => ({
          id: order.charger,
          event: { type: "start", session: order.id, wh: order.wh },
        }),
        onDone: "charging",
        onError: "offline",
      },
    },
    // A charger that never reports the end is billed by its last reading.
    charging: { after: { [ABANDONED_MS]: "billed" } },
    // Not final: a start whose answer was lost may have reached the charger, whose readings then count.
    offline: { after: { [ABANDONED_MS]: "billed" } },
    billed: {
      type: "final",
      entry: assign({ cents: ({ context }) => Math.round((context.wh * CENTS_PER_KWH) / 1_000) }),
    },
  },
});

export const session = actorKind("session", machine);
