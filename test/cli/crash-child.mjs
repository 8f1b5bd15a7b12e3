/** Runs the crane as the machine of a supervised process or thread. With `servers` it has a connection of its own. */
import { createNode, runChild } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { crane } from "./crash-machine.mjs";

await runChild(
  async ({ path, transport: lent, data: { servers, input } }) => {
    const transport = servers === undefined ? lent : await connectNats({ servers, tree: lent.tree });
    return createNode({ path, transport, machine: crane, input, logger: "silent", revealPayloads: true });
  },
  { exitTimeoutMs: 0 },
);
