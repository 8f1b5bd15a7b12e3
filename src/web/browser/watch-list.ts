/** Hands out the references of one client, and chooses those that the next stream includes. */
import { ActorRef, type RefPort } from "./actor-ref.js";
import type { ActorClientError } from "./error.js";

export class WatchList {
  /** The references that the stream includes, and the held ones that wait for a place. */
  readonly watched = new Set<ActorRef>();
  /** The gateway's `TOO_MANY_ACTORS`, once the client has met it. */
  limit: ActorClientError | undefined;
  /** A reference that is not watched lives only as long as the program keeps it. */
  readonly #known = new Map<string, WeakRef<ActorRef>>();
  readonly #collected = new FinalizationRegistry<string>((key) => {
    if (this.#known.get(key)?.deref() === undefined) this.#known.delete(key);
  });

  get placesMax(): number {
    return this.limit?.limit ?? Infinity;
  }

  /** Whether as many references are in use as the gateway takes. */
  get isFull(): boolean {
    return Array.from(this.watched).filter((ref) => ref.isHeld || ref.isRead).length >= this.placesMax;
  }

  refOf(port: RefPort, kind: string, id: string): ActorRef {
    const key = JSON.stringify([kind, id]);
    const known = this.#known.get(key)?.deref();
    if (known !== undefined) return known;
    const ref = new ActorRef(port, kind, id);
    this.#known.set(key, new WeakRef(ref));
    this.#collected.register(ref, key);
    return ref;
  }

  all(): ActorRef[] {
    return Array.from(this.#known.values()).flatMap((known) => known.deref() ?? []);
  }

  /** Drops the unused references, and fails those beyond the limit. Held ones come first, then the newest of the others. */
  choose(): ActorRef[] {
    const refs = Array.from(this.watched);
    const held = refs.filter((ref) => ref.isHeld);
    const read = refs.filter((ref) => !ref.isHeld && ref.isRead).toReversed();
    const chosen = [...held, ...read];
    const beyond = chosen.splice(this.placesMax);
    const included = new Set(chosen);
    for (const ref of refs) {
      if (ref.isHeld || included.has(ref)) continue;
      this.watched.delete(ref);
      ref.forget();
    }
    for (const ref of beyond) ref.fail(this.limit as ActorClientError);
    return chosen;
  }
}
