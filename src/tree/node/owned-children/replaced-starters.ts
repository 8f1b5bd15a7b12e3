/** Lets `nodePaths` start stand-ins in the place of a node's supervised children. */
import type { Starter } from "../../supervision/starter.js";
import type { Transport } from "../../transport/transport.js";

/**
 * The starter of the supervised children that a node on this transport lists in its options. The transport is the key
 * because a node takes its starters while it is being created.
 */
export const replacedStarters = new WeakMap<Transport, Starter>();
