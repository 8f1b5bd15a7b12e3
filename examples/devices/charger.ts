// A charger's connection: a live actor in the replica that holds its socket.
import { liveKind, sendToActor } from "fractal-tree/app";
import { raise, setup } from "xstate";
import { z } from "zod";

export const SILENCE_MS = 90_000;

// A reading names its session and gives the total so far, so a new connection needs nothing from the one before.
const Frame = z.union([
  z.object({ type: z.literal("heartbeat") }),
  z.object({ type: z.enum(["meter", "finished"]), session: z.string().min(1), wh: z.number().nonnegative() }),
]);

export type Frame = z.infer<typeof Frame>;
export type Start = { type: "start"; session: string; wh: number };
type Connection = { socket: { send(text: string): void } };

const machine = setup({
  types: {
    input: {} as Connection,
    context: {} as Connection,
    events: {} as { type: "received"; text: string } | Frame | Start,
  },
  actions: {
    report: sendToActor(
      "session",
      (_, reading: { type: string; session: string; wh: number }) => reading.session,
      (_, { type, wh }) => ({ type, wh }),
    ),
  },
}).createMachine({
  context: ({ input }) => input,
  initial: "online",
  states: {
    online: {
      initial: "idle",
      after: { [SILENCE_MS]: "silent" },
      on: {
        // Each frame restarts the timer. One that cannot be parsed crashes this actor, and no other.
        received: {
          target: "online.previous",
          reenter: true,
          actions: raise(({ event }) => Frame.parse(JSON.parse(event.text))),
        },
        meter: { target: ".charging", actions: { type: "report", params: ({ event }) => event } },
        finished: { target: ".idle", actions: { type: "report", params: ({ event }) => event } },
        start: { target: ".charging", actions: ({ context, event }) => context.socket.send(JSON.stringify(event)) },
      },
      states: { idle: {}, charging: {}, previous: { type: "history" } },
    },
    silent: { type: "final" },
  },
});

export const charger = liveKind("charger", machine, { publicContext: () => ({}) });
