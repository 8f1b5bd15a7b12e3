import { onAbort } from "../shared-listeners.js";
import type { Clock } from "../time/clock.js";

/** Resolves after `delayMs` on the given clock, or early when the signal aborts. Never rejects. */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      unsubscribe?.();
      clock.clearTimeout(timer);
      resolve();
    };
    const timer = clock.setTimeout(end, delayMs);
    const unsubscribe = signal && onAbort(signal, end);
  });
}
