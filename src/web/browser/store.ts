import type { Observer, Subscription } from "./api.js";
import { guarded } from "./error.js";

/** A value and its observers. */
export class Store<Value> {
  value: Value;
  readonly #observers = new Set<(value: Value) => void>();

  constructor(value: Value) {
    this.value = value;
  }

  subscribe(observer: Observer<Value>): Subscription {
    const next = (value: Value): void => (typeof observer === "function" ? observer(value) : observer.next?.(value));
    this.#observers.add(next);
    return { unsubscribe: () => void this.#observers.delete(next) };
  }

  /** Resolves when the value passes a test, or after the timeout. */
  until(test: (value: Value) => boolean, timeoutMs?: number): Promise<void> {
    if (test(this.value)) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        unsubscribe();
        resolve();
      };
      const timer = timeoutMs === undefined ? undefined : setTimeout(end, timeoutMs);
      const { unsubscribe } = this.subscribe((value) => void (test(value) && end()));
    });
  }

  set(value: Value): void {
    this.value = value;
    for (const next of Array.from(this.#observers)) if (this.#observers.has(next)) guarded(() => next(this.value));
  }
}
