/**
 * What code outside a step sees of one actor in a durable actor's tree: its committed snapshot and its notifications.
 * A failed step replaces the whole tree, but the old and the new XState actor share one handle.
 */
import type { AnyEventObject, Observer, Snapshot, Subscription } from "xstate";

export type AnySnapshot = Snapshot<unknown>;

export interface Listener {
  readonly type: string;
  readonly receive: (event: AnyEventObject) => void;
}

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

  next(snapshot: AnySnapshot): void {
    callEach(this.#observers ?? [], (observer) => observer.next?.(snapshot));
  }

  emit(event: AnyEventObject): void {
    const listeners = [...(this.#listeners ?? [])];
    const due = [event.type, "*"].flatMap((wanted) => listeners.filter(({ type }) => type === wanted));
    callEach(due, ({ receive }) => receive(event));
  }

  end(notify: (observer: Observer<AnySnapshot>) => void): void {
    const observers = this.#observers ?? [];
    this.hasEnded = true;
    this.#observers = this.#listeners = undefined;
    callEach(observers, notify);
  }
}

/** One that throws does not keep the others from being called. @throws the first error */
function callEach<Item>(items: Iterable<Item>, call: (item: Item) => void): void {
  const errors: unknown[] = [];
  for (const item of items) {
    try {
      call(item);
    } catch (thrown) {
      errors.push(thrown);
    }
  }
  if (errors.length > 0) throw errors[0];
}
