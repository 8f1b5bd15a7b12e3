/** Helpers for waiting on an `AbortSignal`. */
import { onAbort } from "../shared-listeners.js";

/** Calls `callback` when the signal aborts, or at once if it already has. Returns a function that unsubscribes. */
export function whenAborted(signal: AbortSignal, callback: () => void): () => void {
  if (!signal.aborted) return onAbort(signal, callback);
  callback();
  return () => {};
}

/** Settles like `promise`, or rejects with the signal's reason if the signal aborts first. */
export function unlessAborted<Value>(promise: Promise<Value>, signal: AbortSignal): Promise<Value> {
  return new Promise((resolve, reject) => {
    const unsubscribe = whenAborted(signal, () => reject(signal.reason as Error));
    void promise.then(resolve, reject).finally(unsubscribe);
  });
}
