/**
 * One listener for all who wait for the same event. Node takes more than ten listeners at one AbortSignal, or at one signal
 * of the process, for a leak and warns of it; but a service gives one AbortSignal to hundreds of calls.
 */
import { type Linked, LinkedList } from "../../machines/state/linked-list.js";

/** A Map, or a WeakMap where the sources come and go. */
interface Table<Source> {
  get(source: Source): Waiting | undefined;
  set(source: Source, waiting: Waiting): unknown;
  delete(source: Source): boolean;
}

/** Those who wait for one source's event. */
interface Waiting {
  /** Not a Set: one that many calls pass through keeps them alive until a full collection. */
  readonly entries: LinkedList<Entry>;
  /** Removes the one listener. */
  readonly unlisten: () => void;
}

interface Entry extends Linked<Entry> {
  /** Null once it is forgotten. */
  callback: (() => void) | null;
}

export class SharedListeners<Source> {
  readonly #bySource: Table<Source>;
  readonly #listen: (source: Source, listener: () => void) => () => void;

  /** `listen` adds a listener at a source, and returns how to remove it. */
  constructor(bySource: Table<Source>, listen: (source: Source, listener: () => void) => () => void) {
    this.#bySource = bySource;
    this.#listen = listen;
  }

  /** Calls back at the source's next event; the callback must not throw. The returned function forgets it. */
  once(source: Source, callback: () => void): () => void {
    const waiting = this.#bySource.get(source) ?? this.#open(source);
    const entry: Entry = { callback, previous: null, next: null };
    waiting.entries.add(entry);
    return () => {
      if (entry.callback === null) return;
      entry.callback = null;
      waiting.entries.delete(entry);
      if (waiting.entries.isEmpty) this.#close(source, waiting);
    };
  }

  #open(source: Source): Waiting {
    const fire = (): void => {
      this.#close(source, waiting);
      for (const { callback } of waiting.entries.toArray()) callback?.();
    };
    const waiting: Waiting = { entries: new LinkedList(), unlisten: this.#listen(source, fire) };
    this.#bySource.set(source, waiting);
    return waiting;
  }

  #close(source: Source, waiting: Waiting): void {
    if (this.#bySource.get(source) !== waiting) return;
    this.#bySource.delete(source);
    waiting.unlisten();
  }
}

const aborts = new SharedListeners<AbortSignal>(new WeakMap(), (signal, listener) => {
  signal.addEventListener("abort", listener, { once: true });
  return () => signal.removeEventListener("abort", listener);
});

/** Calls back when the signal aborts; the callback must not throw. The returned function forgets it. */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  return aborts.once(signal, callback);
}

/**
 * A signal that aborts with the first of both. `forget` is to be called once nobody waits for it: `AbortSignal.any` leaves something
 * behind at each of both for as long as that lives, and a service gives one signal to all its calls.
 */
export function firstOf(
  one: AbortSignal,
  other: AbortSignal,
): { readonly signal: AbortSignal; readonly forget: () => void } {
  const controller = new AbortController();
  const aborted = [one, other].find((signal) => signal.aborted);
  if (aborted !== undefined) controller.abort(aborted.reason);
  const forgets = [one, other].map((signal) => onAbort(signal, () => controller.abort(signal.reason)));
  return { signal: controller.signal, forget: () => forgets.forEach((forget) => forget()) };
}
