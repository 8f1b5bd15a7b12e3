/**
 * Detects that nothing arrives from a peer. The time is counted in several looks, so a blocked event loop, which reads
 * nothing, uses up one look and not the whole limit.
 */
import type { Clock, Timer } from "./clock.js";
import { readFirst } from "./late-timer.js";

const LOOKS = 4;

/** Calls `onSilent` once the count `received` has not changed for `limitMs`. Returns a function that ends the watch. */
export function whenSilent(clock: Clock, limitMs: number, received: () => number, onSilent: () => void): () => void {
  const intervalMs = Math.ceil(limitMs / LOOKS);
  let count = received();
  let silentLooks = 0;
  let isEnded = false;
  const schedule = (): Timer => {
    const dueAtMs = clock.now() + intervalMs;
    return clock.setTimeout(() => readFirst(clock, dueAtMs, look), intervalMs);
  };
  const look = (): void => {
    if (isEnded) return;
    const latest = received();
    silentLooks = latest === count ? silentLooks + 1 : 0;
    count = latest;
    if (silentLooks < LOOKS) timer = schedule();
    else onSilent();
  };
  let timer = schedule();
  return () => {
    isEnded = true;
    clock.clearTimeout(timer);
  };
}
