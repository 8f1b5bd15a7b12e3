/** The elections in which replicas decide where each of their singleton children runs. */
import { whenAborted } from "../../base/async/abort.js";
import type { Endpoint } from "../../tree/node/node.js";
import type { SingletonElections } from "../../tree/node/owned-children/singletons.js";
import { electionsOf } from "./elections.js";

/** An election's name is this prefix and the child's id. */
const SINGLETON_PREFIX = "ft.singleton.";

export function singletonElections(replica: Endpoint): SingletonElections {
  // The newest replica follows, so a rolling deploy does not hand a singleton from one old replica to the next.
  const priority = replica.clock.wallNow();
  return {
    async stand(id, listener, signal) {
      for await (const term of electionsOf(replica).elect(SINGLETON_PREFIX + id, { priority, signal }, listener)) {
        await new Promise<void>((resolve) => whenAborted(term.signal, resolve));
        if (!signal.aborted) listener.lost();
      }
    },
    async leaderOf(id, signal) {
      const { leader } = await electionsOf(replica).describe(SINGLETON_PREFIX + id, { signal });
      return leader?.caller ?? null;
    },
  };
}
