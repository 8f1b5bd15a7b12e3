// The middle level: one node for each venue. It keeps a connection, and has a child for each symbol of its plan.
import { type MachineOptions, nodeDocument, type NodeDocumentEvent, sendToNode } from "fractal-tree";
import { assign, sendParent, sendTo, setup } from "xstate";
import { template, type Tick } from "./quote.js";
import { socket } from "./socket.js";

export type Plan = { symbols: string[]; staleMs: number };

export const connection = setup({
  types: {
    input: "",
    context: {} as Plan & { url: string; attempts: number },
    events: {} as { type: "opened" } | { type: "subscribed" } | { type: "closed" } | Tick | NodeDocumentEvent<Plan>,
  },
  actors: { socket, nodeDocument },
  delays: { backoff: ({ context }) => Math.min(100 * 2 ** context.attempts, 1_000) },
  actions: { takePlan: assign(({ event }) => (event.type === "node.document" ? event.document : {})) },
}).createMachine({
  id: "connection",
  context: ({ input }) => ({ url: input, symbols: [], staleMs: 2_000, attempts: 0 }),
  invoke: { src: "nodeDocument" },
  on: { "node.document": { actions: "takePlan" } },
  initial: "online",
  states: {
    online: {
      invoke: { id: "socket", src: "socket", input: ({ context }) => context.url },
      on: { closed: "backingOff" },
      initial: "connecting",
      states: {
        connecting: { on: { opened: "subscribing" }, after: { 3_000: "#connection.backingOff" } },
        subscribing: {
          entry: sendTo("socket", ({ context }) => ({ type: "subscribe", symbols: context.symbols })),
          on: {
            subscribed: "streaming",
            "node.document": { actions: "takePlan", target: "subscribing", reenter: true },
          },
          after: { 3_000: "#connection.backingOff" },
        },
        streaming: {
          entry: assign({ attempts: 0 }),
          on: {
            tick: {
              actions: sendToNode(
                ({ event }) => event.symbol,
                ({ event }) => event,
              ),
            },
            "node.document": { actions: "takePlan", target: "subscribing" },
            closed: { actions: sendParent({ type: "dropped" }), target: "#connection.backingOff" },
          },
        },
      },
    },
    backingOff: { exit: assign({ attempts: ({ context }) => context.attempts + 1 }), after: { backoff: "online" } },
  },
});

const machineOptions: MachineOptions<typeof connection> = {
  children: ({ context }) => context.symbols.map((id) => ({ id })),
  document: ({ context }) => ({ staleMs: context.staleMs }),
  // A child that is down still has its last reported state.
  reported: (_, children) =>
    Object.fromEntries(
      children.map(({ id, link, reported }) => [id, link === "alive" && reported ? reported : "waiting"]),
    ),
  trouble: (snapshot) => (snapshot.matches({ online: "streaming" }) ? null : `no stream from ${snapshot.context.url}`),
};

/** The same options serve a child in its parent's process, and a node in a process of its own. */
export const venue = (url: string) => ({ machine: connection, input: url, machineOptions, supervision: { template } });
