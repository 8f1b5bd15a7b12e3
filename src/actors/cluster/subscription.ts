/** One ordered subscription to an actor's views and chunks, for the layers above. It is not public. */
import { InvalidOptionError } from "../../errors.js";
import { checkId } from "../shard/checks.js";
import { KindHandle } from "./actors-of.js";
import type { ActorsOf } from "./api.js";
import { type ActorListener, subscribe, type SubscribeOptions } from "./stream-reader.js";

export type { ActorListener };

/**
 * Calls the listener with the current view, the chunks of the running invocations, and then everything that follows.
 * The rest of a run that has just ended comes before the first view. Returns a function that ends the subscription.
 *
 * @throws InvalidOptionError
 */
export function subscribeToActor(
  handle: Pick<ActorsOf, "kind">,
  id: string,
  listener: ActorListener,
  options: Pick<SubscribeOptions, "after" | "runs"> = {},
): () => void {
  if (!(handle instanceof KindHandle)) throw new InvalidOptionError("actors", handle, "the result of actors(node).of");
  checkId(id);
  return subscribe({ ...KindHandle.clientOf(handle), id }, listener, { ...options, needsViews: true });
}
