/** Collects the errors of user code that the runtime only logs, so that they fail a generated test. */
import { textOf } from "../base/mishaps.js";
import { type UserCodeObserver, userCodeObserver } from "../base/user-code-observer.js";
import { unfakedSleep } from "./world/unfaked-clock.js";

/** How long a path waits at its end for user code that still runs, in real milliseconds. Such code need never end. */
const PENDING_WAIT_MS = 250;

/** Says which user code has failed. Its `cause` is what that code threw. */
export class UserCodeFailure extends Error {}

export class UserErrors implements UserCodeObserver {
  readonly isReplay: boolean;
  #first: UserCodeFailure | null = null;
  #pending = 0;
  #isExcused: (thrown: unknown) => boolean = () => false;

  constructor({ isReplay = false } = {}) {
    this.isReplay = isReplay;
  }

  /** Whether a promise of user code has not settled yet. */
  get hasPending(): boolean {
    return this.#pending > 0;
  }

  /** Observes all that `run` starts. Paths that run concurrently do not see each other's errors. */
  observe<Result>(run: () => Result): Result {
    return userCodeObserver.run(this, run);
  }

  started(work: Promise<unknown>): void {
    this.#pending++;
    void Promise.allSettled([work]).then(() => this.#pending--);
  }

  /** Ignores later errors that the test itself has caused. */
  excuse(isExcused: (thrown: unknown) => boolean): void {
    this.#isExcused = isExcused;
  }

  failed(description: string, thrown: unknown): void {
    if (this.#isExcused(thrown)) return;
    this.#first ??= new UserCodeFailure(`${description}: ${textOf(thrown)}`, { cause: thrown });
  }

  /** @throws UserCodeFailure for the first error */
  assertNone(): void {
    if (this.#first !== null) throw this.#first;
  }

  /** Gives pending user code the time to fail. `tick` is called once in each real millisecond. */
  async waitForPending(tick?: () => Promise<unknown>): Promise<void> {
    for (let waitedMs = 0; waitedMs < PENDING_WAIT_MS && this.hasPending; waitedMs++) {
      await unfakedSleep(1);
      await tick?.();
    }
  }
}
