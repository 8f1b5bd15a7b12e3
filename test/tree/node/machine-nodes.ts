/** Nodes of a `World` that have a machine, or children with machines. */
import { createNode, type Node } from "../../../src/index.js";
import type { World } from "./kit.js";

type Options = Omit<Parameters<typeof createNode>[0], "transport">;

/** Creates the node in a process of its own. */
export function machineNode(world: World, options: Options): Node {
  const { clock, transport } = world.process();
  return createNode({ random: world.random, clock, ...options, transport });
}
