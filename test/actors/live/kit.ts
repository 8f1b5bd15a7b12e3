/** A kind of live actor for the tests, and ways to read what its calls give. */
import { assign, fromCallback, setup } from "xstate";
import { liveKind } from "../../../src/app.js";

export interface Socket {
  close(): void;
}

export const machine = setup({
  types: {
    context: {} as { socket: Socket | undefined; seen: readonly unknown[] },
    input: undefined as { socket?: Socket } | undefined,
    events: {} as { type: "add"; item: unknown } | { type: "start" } | { type: "unplug" } | { type: "garbage" },
  },
  actors: {
    hold: fromCallback<{ type: string }, Socket | undefined>(
      ({ input }) =>
        () =>
          input?.close(),
    ),
  },
}).createMachine({
  context: ({ input }) => ({ socket: input?.socket, seen: [] }),
  invoke: { src: "hold", input: ({ context }) => context.socket },
  initial: "idle",
  on: {
    add: { actions: assign({ seen: ({ context, event }) => [...context.seen, event.item] }) },
    garbage: { actions: () => JSON.parse("{") as void },
    unplug: ".unplugged",
  },
  states: {
    idle: { on: { start: "charging" } },
    charging: { tags: ["busy"], after: { 60_000: "idle" } },
    unplugged: { type: "final" },
  },
});

export const charger = liveKind("charger", machine, { publicContext: ({ seen }) => ({ seen }) });

export const quiet = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** Collects the states that a watch yields, with null for no actor. */
export function statesOf(views: AsyncIterable<{ readonly value: unknown } | null>): readonly unknown[] {
  const states: unknown[] = [];
  void (async () => {
    for await (const view of views) states.push(view?.value ?? null);
  })();
  return states;
}
