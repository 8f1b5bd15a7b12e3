/** The process that the benchmark `agreement` kills with a lock in its hands. */
import { createNode, type Node, runChild } from "fractal-tree";
import { locks } from "fractal-tree/services";

await runChild(({ path, transport }) => {
  const hold = async (name: string): Promise<number> => {
    await locks(node).acquire(name);
    return process.pid;
  };
  const node: Node = createNode({ path, transport, commands: { hold } });
  return node;
});
