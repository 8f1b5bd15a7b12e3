/** A child whose machine keeps the questions `render`, answers `ping`, and has a child in its thread that does the same. */
import { createMachine } from "xstate";
import { createNode, reply, runChild } from "fractal-tree";

const machine = createMachine({
  on: {
    render: { actions: () => {} },
    ping: { actions: reply(({ event }) => event.replyTo, "pong") },
    exit: { actions: () => process.exit(3) },
  },
});
const children = [{ id: "fonts", machine }];
await runChild(({ path, transport }) => createNode({ path, transport, machine, children, logger: "silent" }));
