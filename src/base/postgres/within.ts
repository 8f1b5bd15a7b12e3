/** Bounds a wait for PostgreSQL. The timer keeps no process alive: the connection that is waited for does. */
import { whenAborted } from "../async/abort.js";

/** Settles like `promise`, or rejects with the result of `giveUp` after `limitMs` or when the signal aborts. */
export function within<Value>(
  promise: Promise<Value>,
  limitMs: number,
  signal: AbortSignal | undefined,
  giveUp: () => Error,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    let forgetSignal: (() => void) | undefined;
    const stopWaiting = (): void => {
      clearTimeout(timer);
      forgetSignal?.();
    };
    const end = (): void => {
      stopWaiting();
      reject(giveUp());
    };
    const timer = setTimeout(end, limitMs).unref();
    if (signal !== undefined) forgetSignal = whenAborted(signal, end);
    promise.then(resolve, reject).then(stopWaiting, stopWaiting);
  });
}
