import type { Observer, Subscription } from "./api.js";
import { guarded } from "./error.js";

/** A value and its observers. */
export class Store<Value> {
  value: Value;
  readonly #observers = new Set<(value: Value) => void>();

  constructor(value: Value) {
    this.value = value;
  }

  get isObserved(): boolean {
    return this.#observers.size > 0;
  }

  subscribe(observer: Observer<Value>): Subscription {
    const next = (value: Value): void => (typeof observer === "function" ? observer(value) : observer.next?.(value));
    this.#observers.add(next);
    return { unsubscribe: () => void this.#observers.delete(next) };
  }

  set(value: Value): void {
    this.value = value;
    for (const next of Array.from(this.#observers)) if (this.#observers.has(next)) guarded(() => next(this.value));
  }
}
