/** A child process of the demo. It connects to NATS if its parent does, and otherwise uses the channel to its parent. */
import { createNode, runChild } from "fractal-tree";
import { createMachine, sendParent } from "xstate";

/** Works on an order for a moment, and tells its parent. */
const station = createMachine({
  initial: "idle",
  states: {
    idle: { on: { order: "working" } },
    working: { after: { 200: { target: "idle", actions: sendParent({ type: "finished" }) } } },
  },
});

const { DEMO_SERVERS: servers, DEMO_TREE: tree } = process.env;
const nats = servers && tree ? await (await import("fractal-tree/nats")).connectNats({ servers, tree }) : undefined;

await runChild(({ path, transport, generation }) =>
  createNode({
    path,
    transport: nats ?? transport,
    machine: station,
    commands: {
      reserve: (/** @type {string} */ sku) => `${sku} reserved by incarnation ${generation}`,
      pid: () => process.pid,
    },
  }),
);
await nats?.close();
