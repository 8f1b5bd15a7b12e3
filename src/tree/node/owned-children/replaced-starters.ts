/** Lets `nodePaths` and `testNode` start stand-ins in the place of a node's supervised children. */
import type { Starter } from "../../supervision/starter.js";
import type { Transport } from "../../transport/transport.js";

/**
 * Given the starter of a supervised child that a node on this transport lists in its options, returns its replacement, if
 * it has one. The transport is the key because a node takes its starters while it is being created.
 */
export const replacedStarters = new WeakMap<Transport, (declared: Starter) => Starter | undefined>();

/** Lets `testNode` make the starts of any supervised child fail, for the nodes on this transport. */
export const wrappedStarters = new WeakMap<Transport, (starter: Starter) => Starter>();
