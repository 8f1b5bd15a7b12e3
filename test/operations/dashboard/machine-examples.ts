/** The machines that the dashboard's and the inspector's tests look at. */
/* oxlint-disable typescript/no-unnecessary-type-assertion -- XState infers a machine's types from `{} as` */
import { assign, fromPromise, setup } from "xstate";

export const sorter = setup({
  types: {} as {
    context: { speed: number; password: string };
    events: { type: "start"; speed: number } | { type: "halt" | "jam" | "clear" | "scan" | "fault" };
  },
  actors: { calibrate: fromPromise(async () => {}) },
  guards: { hasSpeed: ({ event }) => event.type === "start" && event.speed > 0 },
  actions: { soundHorn: () => {} },
}).createMachine({
  id: "sorter",
  context: { speed: 0, password: "hunter2" },
  initial: "idle",
  on: {
    fault: {
      actions: () => {
        throw new Error("the motor burnt out");
      },
    },
  },
  states: {
    idle: {
      on: {
        start: { guard: "hasSpeed", target: "calibrating", actions: assign({ speed: ({ event }) => event.speed }) },
      },
    },
    calibrating: { invoke: { src: "calibrate", onDone: "running" } },
    running: {
      type: "parallel",
      on: { halt: "idle" },
      states: {
        belt: {
          initial: "moving",
          states: { moving: { on: { jam: "jammed" } }, jammed: { entry: "soundHorn", on: { clear: "moving" } } },
        },
        scanner: {
          initial: "ready",
          states: { ready: { after: { 7_200_000: "asleep" } }, asleep: { on: { scan: "ready" } } },
        },
      },
    },
  },
});

/** The ids of the orders whose label cannot be printed. */
export const unprintable = new Set<string>();

export const order = setup({
  types: {} as {
    input: { id: string };
    context: { id: string; cents: number; password: string };
    events: { type: "pay"; cents: number } | { type: "pack" | "cancel" };
  },
  actors: {
    printLabel: fromPromise<undefined, string>(async ({ input }) => {
      if (unprintable.has(input)) throw new Error("the printer is out of labels");
      return undefined;
    }),
  },
}).createMachine({
  id: "order",
  version: "3",
  context: ({ input }) => ({ id: input.id, cents: 0, password: "hunter2" }),
  initial: "unpaid",
  states: {
    unpaid: {
      after: { 2_592_000_000: "cancelled" },
      on: { pay: { target: "paid", actions: assign({ cents: ({ event }) => event.cents }) }, cancel: "cancelled" },
    },
    paid: {
      initial: "packing",
      states: {
        packing: { on: { pack: "labelling" } },
        labelling: { invoke: { src: "printLabel", input: ({ context }) => context.id, onDone: "#order.shipped" } },
      },
    },
    shipped: { type: "final" },
    cancelled: { type: "final" },
  },
});
