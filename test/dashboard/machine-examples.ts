/** The machines that the dashboard's and the inspector's tests look at. */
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
