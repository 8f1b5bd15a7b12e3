/** A supervised process that says which process it is. */
import { createNode, runChild } from "fractal-tree";

await runChild(
  ({ path, transport }) => createNode({ path, transport, commands: { pid: () => process.pid }, logger: "silent" }),
  { exitTimeoutMs: 0 },
);
