/** A child that serves streams, and reads one of its parent's when it is asked to. */
import { createNode, runChild, streamCall } from "fractal-tree";

await runChild(({ path, transport }) => {
  /** @type {import("fractal-tree").Node} */
  const node = createNode({
    path,
    transport,
    logger: "silent",
    detection: "fast",
    commands: {
      async *echo(_, { received }) {
        yield process.pid;
        yield* received;
      },
      subscribe: async () => (await streamCall(node, "shop", "count").next(), process.pid),
    },
  });
  return node;
});
