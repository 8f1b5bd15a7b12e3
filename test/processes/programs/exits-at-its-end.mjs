/** Exits as soon as its node has ended. The evidence of its machine's crash is larger than a pipe's buffer. */
import { createNode, runChild } from "fractal-tree";
import { createMachine } from "xstate";

const machine = createMachine({ description: "x".repeat(500_000), on: { jam: { actions: () => JSON.parse("{") } } });

await runChild(({ path, transport }) => {
  const node = createNode({ path, transport, machine, logger: "silent" });
  void node.ended.then(() => setImmediate(() => process.exit()));
  return node;
});
