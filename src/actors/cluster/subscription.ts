/**
 * What the gateway needs from a node's actors beyond their public API. A framework may bundle the gateway apart from the
 * application, so it is reached through a registered symbol, which all copies of this package share.
 */
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Actors } from "./api.js";
import type { ReplayListener } from "./streams/stream-follower.js";
import type { ActorListener } from "./streams/stream-reader.js";

export type { ActorListener, ReplayListener };

export const INTERNALS: unique symbol = Symbol.for("fractal-tree.actors.internals");

export interface ActorsInternals {
  readonly core: NodeCore;
  /**
   * Calls the listener with the current view, the chunks of the running invocations, and then everything that follows.
   * The rest of a run that has just ended comes before the first view. Returns a function that ends the subscription.
   *
   * @throws InvalidOptionError
   */
  subscribe(kind: string, id: string, listener: ActorListener, replay?: ReplayListener): () => void;
}

export function internalsOf(actors: Actors): ActorsInternals {
  return (actors as Actors & { readonly [INTERNALS]: ActorsInternals })[INTERNALS];
}
