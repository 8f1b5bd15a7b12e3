/** A child that calls its parent when it is asked to. */
import { createNode, runChild } from "fractal-tree";

await runChild(({ path, transport }) => {
  /** @type {import("fractal-tree").Node} */
  const node = createNode({
    path,
    transport,
    commands: { ask: () => node.call(path.slice(0, path.lastIndexOf(".")), "price") },
  });
  return node;
});
