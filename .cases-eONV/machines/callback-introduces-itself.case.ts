// A callback that sends its own reference to its parent can be kept in the context, like any other reference to a child.
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors } from "fractal-tree/actors";
import { type AnyActorRef, assign, fromCallback, setup } from "xstate";
import { verdict } from "./kit.js";

const machine = setup({
  actors: { line: fromCallback(({ self, sendBack }) => sendBack({ type: "ready", sender: self })) },
}).createMachine({
  context: { line: null as AnyActorRef | null },
  invoke: { id: "line", src: "line" },
  initial: "dialling",
  states: {
    dialling: { on: { ready: { target: "connected", actions: assign({ line: ({ event }) => event.sender }) } } },
    connected: {},
  },
});
const call = actorKind("call", machine, { retry: { initialDelayMs: 20 } });
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
await actors(node).host([call]);
const calls = actors(node).of(call);
await calls.create("c-1");

await calls
  .until("c-1", ({ status, value }) => status === "paused" || value === "connected", { timeoutMs: 30_000 })
  .catch(() => {});
const { value, summary } = await calls.explain("c-1");
verdict(value === "connected", { value, summary });
