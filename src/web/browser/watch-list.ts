/** Hands out the references of one client, and chooses those that the next stream includes. */
import { ActorRef, type RefPort } from "./actor-ref.js";
import type { ActorClientError } from "./error.js";

export class WatchList {
  /** The references that the stream includes, and the held ones that wait for a place. */
  readonly #watched = new Set<WeakRef<ActorRef>>();
  /** All other references live only as long as the program keeps them. */
  readonly #kept = new Set<ActorRef>();
  /** The gateway's `TOO_MANY_ACTORS`, once the client has met it. */
  limit: ActorClientError | undefined;
  readonly #known = new Map<string, WeakRef<ActorRef>>();
  readonly #collected = new FinalizationRegistry<string>((key) => {
    if (this.#known.get(key)?.deref() === undefined) this.#known.delete(key);
  });

  get watched(): ActorRef[] {
    return alive(this.#watched);
  }

  get hasHeld(): boolean {
    return Array.from(this.#kept).some((ref) => ref.isHeld);
  }

  get placesMax(): number {
    return this.limit?.limit ?? Infinity;
  }

  /** Whether as many references are held or read as the gateway takes. */
  get isFull(): boolean {
    return this.limit !== undefined && this.watched.filter((ref) => ref.isHeld || ref.isRead).length >= this.placesMax;
  }

  has(ref: ActorRef): boolean {
    return this.#watched.has(ref.weak);
  }

  add(ref: ActorRef): void {
    this.#watched.add(ref.weak);
    this.updateKept(ref);
  }

  /** Call it when `ref.isKept` may have changed. */
  updateKept(ref: ActorRef): void {
    if (ref.isKept && this.has(ref)) this.#kept.add(ref);
    else this.#kept.delete(ref);
  }

  refOf(port: RefPort, kind: string, id: string): ActorRef {
    const key = JSON.stringify([kind, id]);
    const known = this.#known.get(key)?.deref();
    if (known !== undefined) return known;
    const ref = new ActorRef(port, kind, id);
    this.#known.set(key, ref.weak);
    this.#collected.register(ref, key);
    return ref;
  }

  all(): ActorRef[] {
    return alive(this.#known.values());
  }

  /** Drops the unused references, and fails those beyond the limit. Among those that are not held, the newest come first. */
  choose(): WeakRef<ActorRef>[] {
    const refs = this.watched;
    const others = refs.filter((ref) => !ref.isHeld).toReversed();
    const wanted = [...refs.filter((ref) => ref.isHeld), ...others.filter((ref) => ref.isRead)];
    const handedOut = others.filter((ref) => !ref.isRead && ref.isHandedOut);
    const chosen = new Set([...wanted, ...handedOut].slice(0, this.placesMax));
    this.#watched.clear();
    this.#kept.clear();
    for (const ref of refs) {
      if (ref.isHeld || chosen.has(ref)) this.add(ref);
      else ref.forget();
    }
    for (const ref of wanted.slice(this.placesMax)) ref.fail(this.limit as ActorClientError);
    return Array.from(chosen, (ref) => ref.weak);
  }
}

export function alive(refs: Iterable<WeakRef<ActorRef>>): ActorRef[] {
  return Array.from(refs).flatMap((ref) => ref.deref() ?? []);
}
