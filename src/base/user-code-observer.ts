/** Lets a generated test see the user code that runs within it. Outside such a test there is no observer. */
import { AsyncLocalStorage } from "node:async_hooks";

export interface UserCodeObserver {
  /** The test repeats a path that has failed, so its nodes log nothing. */
  readonly isReplay?: boolean;
  /** User code has returned a promise, and may still fail. */
  started(work: Promise<unknown>): void;
  /** User code has thrown an error that is only logged. */
  failed(description: string, thrown: unknown): void;
}

export const userCodeObserver: AsyncLocalStorage<UserCodeObserver> = new AsyncLocalStorage();
