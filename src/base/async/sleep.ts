import { onAbort } from "../shared-listeners.js";
import type { Clock } from "../time/clock.js";
import { isManual } from "../time/manual-clock.js";

/** Resolves after `delayMs` on the given clock, or early when the signal aborts. Never rejects. */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return pause(clock, delayMs, signal, "setSleep");
}

/** Sleeps between two polls. A manual clock ends that early for what `pollAt` has announced. */
export function pollPause(clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> {
  return pause(clock, delayMs, signal, "setPause");
}

/** Sleeps for as long as users' code may run. A manual clock also ends that by its date. */
export function sleepForLimit(clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> {
  return pause(clock, delayMs, signal, "setLimit");
}

/** Waits for the promise, but no longer than `limitMs`: then it resolves with undefined. */
export async function atMost<Value>(clock: Clock, limitMs: number, promise: Promise<Value>): Promise<Value | void> {
  const over = new AbortController();
  try {
    return await Promise.race([promise, sleep(clock, limitMs, over.signal)]);
  } finally {
    over.abort();
  }
}

function pause(
  clock: Clock,
  delayMs: number,
  signal: AbortSignal | undefined,
  sort: "setSleep" | "setPause" | "setLimit",
): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      unsubscribe?.();
      clock.clearTimeout(timer);
      resolve();
    };
    const timer = isManual(clock) ? clock[sort](end, delayMs) : clock.setTimeout(end, delayMs);
    const unsubscribe = signal && onAbort(signal, end);
  });
}
