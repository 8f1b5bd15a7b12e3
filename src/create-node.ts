/** The public `createNode`: a node of the tree that, as a root, also serves the directories of actors. */
import { attachDirectories } from "./actors/directory/attach-directories.js";
import { createNode as createTreeNode } from "./nodes/create-node.js";
import type { MachineNodeOptions } from "./node-api/machine-options.js";
import type { Node, NodeExtension } from "./node-api/node.js";
import type { NodeOptions } from "./tree/node/options/options.js";
import { actorCode } from "./events/actor-routes.js";

/**
 * Creates a node of the tree. The node does nothing until you call its `start`.
 *
 * The `path` gives its place: `shop` is a root, and `shop.orders` joins `shop` over the `transport`. A node with a
 * parent starts its `children` and takes calls once that parent has admitted it, or at once if it is `autonomous`.
 *
 * @example
 * ```ts
 * const shop = createNode({ path: "shop", transport: memoryTransport(), children: [{ id: "orders", remote: true }] });
 * await shop.start();
 * ```
 *
 * @throws InvalidOptionError, InvalidPathError
 */
export function createNode(
  // No type parameter or overload: with one, a handler that mentions its own node no longer compiles.
  options: Omit<NodeOptions, "children" | "supervision"> & NodeExtension & MachineNodeOptions,
): Node {
  actorCode.load ??= async () => (await import("./actors/live/ask-routes.js")).ASK_ROUTES;
  const node = createTreeNode(options);
  attachDirectories(node);
  return node;
}
