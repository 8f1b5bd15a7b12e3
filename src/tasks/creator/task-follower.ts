/** The promise of a task's result, and what settles it. */
import type { TaskEnd } from "../../../machines/tasks/requests.js";
import type { Clock } from "../../base/time/clock.js";
import { currentStart } from "../../base/start-observer.js";
import { beginLongWait } from "../../base/user-context.js";

const nothing = (): void => {};

/** A promise that reports its first use: `await`, `catch`, `finally` and `Promise.all` all call `then` on a subclass. */
class TaskResult extends Promise<unknown> {
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  readonly #follower: Follower;
  readonly #settlers: Settlers;

  constructor(follower: Follower) {
    const settlers: Settlers = { resolve: nothing, reject: nothing };
    super((resolve, reject) => {
      settlers.resolve = resolve;
      settlers.reject = reject;
    });
    this.#follower = follower;
    this.#settlers = settlers;
  }

  static settlersOf(result: TaskResult): Settlers {
    return result.#settlers;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<Value = unknown, Recovered = never>(
    onValue?: ((value: unknown) => Value | PromiseLike<Value>) | null,
    onError?: ((error: unknown) => Recovered | PromiseLike<Recovered>) | null,
  ): Promise<Value | Recovered> {
    this.#follower.awaited(this);
    const next = super.then(onValue, onError);
    // `await` and `Promise.all` pass both callbacks, and ignore the returned promise.
    if (!onValue || !onError) return this.#follower.traceable(next);
    this.#follower.resolveWaiter = onValue;
    return next;
  }
}

interface Settlers {
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

export interface WaitObserver {
  /** Called at each use of a result whose task has not ended. */
  waitBegan(wait: Follower): void;
  waitEnded(wait: Follower): void;
}

/** One wait for one task. After `weaken`, its promise can be garbage collected unless a callback is attached to it. */
export class Follower {
  readonly id: string;
  /** Null until the board has answered. */
  round: number | null = null;
  /** The latest end that was told. */
  end: TaskEnd | null = null;
  /** The next end that is told may be that of a deleted task with the same id. */
  mayGetFormerEnd = false;
  /** Resolves the promise of the latest waiter. It serves only to find out who that is. */
  resolveWaiter: Settlers["resolve"] = nothing;
  readonly #clock: Clock;
  readonly #observer: WaitObserver | null;
  #result: TaskResult | WeakRef<TaskResult> = new TaskResult(this);
  #isAwaited = false;
  /** Ends the waits of handlers under `testApp`. Null once the task is no longer followed. */
  #endWaits: (() => void) | null = nothing;

  constructor(id: string, clock: Clock, observer: WaitObserver | null) {
    this.id = id;
    this.#observer = observer;
    this.#clock = clock;
  }

  /** Read it before `weaken`. */
  get result(): Promise<unknown> {
    return this.#deref() as TaskResult;
  }

  weaken(): void {
    if (!this.#isAwaited && this.#result instanceof TaskResult) this.#result = new WeakRef(this.#result);
  }

  /** A suspended `await` may be reachable only through the promise, so the promise must be kept. */
  awaited(result: TaskResult): void {
    this.#isAwaited = true;
    this.#result = result;
    const endOthers = this.#endWaits;
    if (endOthers !== null) currentStart()?.awaitsResult();
    if (endOthers !== null) this.#observer?.waitBegan(this);
    const end = endOthers === null ? undefined : beginLongWait({ clock: this.#clock, what: "task", id: this.id });
    if (end === undefined) return;
    this.#endWaits = () => {
      endOthers?.();
      end();
    };
  }

  /** Wraps a promise that depends on the result, so that `resolveWaiter` leads to the code that awaits it. */
  traceable<Value>(dependent: Promise<Value>): Promise<Value> {
    return new Promise((resolve, reject) => {
      this.resolveWaiter = resolve;
      dependent.then(resolve, reject);
    });
  }

  forgotten(): void {
    if (this.#isAwaited) this.#observer?.waitEnded(this);
    this.#endWaits?.();
    this.#endWaits = null;
  }

  resolve(value: unknown): void {
    const result = this.#deref();
    if (result !== undefined) TaskResult.settlersOf(result).resolve(value);
  }

  reject(reason: unknown): void {
    const result = this.#deref();
    if (result === undefined) return;
    // A result need not be awaited.
    result.catch(nothing);
    TaskResult.settlersOf(result).reject(reason);
  }

  #deref(): TaskResult | undefined {
    return this.#result instanceof TaskResult ? this.#result : this.#result.deref();
  }
}
