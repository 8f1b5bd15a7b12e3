/**
 * What code outside a step sees of one actor in a durable actor's tree: its committed snapshot and its notifications.
 * A failed step replaces the whole tree, but the old and the new XState actor share one handle.
 */
import type { AnyEventObject, Observer, Snapshot, Subscription } from "xstate";
import { propertyOf } from "../../base/mishaps.js";

export type AnySnapshot = Snapshot<unknown>;

export interface Listener {
  readonly type: string;
  readonly receive: (event: AnyEventObject) => void;
}

/** Rejects if an async listener does, which the caller must handle. Undefined if no listener is async. */
type Calls = Promise<unknown> | undefined;

export class Handle {
  /** Undefined until the step that created the actor is committed. */
  snapshot: AnySnapshot | undefined;
  /** Whether the observers have been told of the actor's end. */
  hasEnded = false;
  #observers: Set<Observer<AnySnapshot>> | undefined;
  #listeners: Set<Listener> | undefined;

  get isObserved(): boolean {
    return (this.#observers?.size ?? 0) > 0;
  }

  /** As in XState, an observer of an actor that has finished or failed is told so at once. */
  subscribe(observer: Observer<AnySnapshot>): Subscription {
    if (!this.hasEnded) (this.#observers ??= new Set()).add(observer);
    else if (this.snapshot?.status === "done") observer.complete?.();
    else if (this.snapshot?.status === "error") observer.error?.(this.snapshot.error);
    return { unsubscribe: () => void this.#observers?.delete(observer) };
  }

  on(listener: Listener): Subscription {
    (this.#listeners ??= new Set()).add(listener);
    return { unsubscribe: () => void this.#listeners?.delete(listener) };
  }

  next(snapshot: AnySnapshot): Calls {
    return callEach(this.#observers ?? [], (observer) => observer.next?.(snapshot));
  }

  emit(event: AnyEventObject): Calls {
    const listeners = [...(this.#listeners ?? [])];
    const due = [event.type, "*"].flatMap((wanted) => listeners.filter(({ type }) => type === wanted));
    return callEach(due, ({ receive }) => receive(event));
  }

  end(notify: (observer: Observer<AnySnapshot>) => unknown): Calls {
    const observers = this.#observers ?? [];
    this.hasEnded = true;
    this.#observers = this.#listeners = undefined;
    return callEach(observers, notify);
  }
}

/** One that throws does not keep the others from being called. @throws the first error */
function callEach<Item>(items: Iterable<Item>, call: (item: Item) => unknown): Calls {
  const errors: unknown[] = [];
  const results: unknown[] = [];
  for (const item of items) {
    try {
      results.push(call(item));
    } catch (thrown) {
      errors.push(thrown);
    }
  }
  const calls = results.some((result) => typeof propertyOf(result, "then") === "function")
    ? Promise.all(results)
    : undefined;
  if (errors.length === 0) return calls;
  calls?.catch(() => {});
  throw errors[0];
}
