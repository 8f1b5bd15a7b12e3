/** Open-loop load in virtual time: calls arrive at their rate, whatever becomes of earlier ones. */
import type { Clock } from "../../../src/base/time/clock.js";

export interface Tally {
  offered: number;
  answered: number;
  readonly errors: unknown[];
}

/** Makes calls from `fromMs` until `untilMs` after now. The tally grows as they end. */
export function offer(
  clock: Clock,
  perSecond: number,
  [fromMs, untilMs]: readonly [number, number],
  call: () => Promise<unknown>,
): Tally {
  const tally: Tally = { offered: 0, answered: 0, errors: [] };
  const send = (): void => {
    call().then(
      () => tally.answered++,
      (error: unknown) => tally.errors.push(error),
    );
  };
  for (let atMs = fromMs; atMs < untilMs; atMs += 1_000 / perSecond) {
    tally.offered++;
    clock.setTimeout(send, Math.round(atMs));
  }
  return tally;
}

/** Takes `ms`, or rejects when the signal aborts. */
export function work(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (ms < Infinity) clock.setTimeout(resolve, Math.round(ms));
    signal?.addEventListener("abort", () => reject(new Error("aborted")));
  });
}
