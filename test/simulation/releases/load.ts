/** Load that does not wait for answers, and the handlers' use of time. */
import type { Clock } from "../../../src/index.js";
import type { Dice } from "../fleet/dice.js";
import type { Deployment } from "./deployment.js";
import { wholeBetween } from "./ranges.js";

export interface Load {
  readonly count: number;
  readonly forMs: number;
  /** How many requests arrive together. */
  readonly burst: number;
}

export function drawLoad(dice: Dice, count: number, forMs: number): Load {
  return { count, forMs, burst: dice.chance(0.25) ? wholeBetween(dice, 1, count) : 1 };
}

export function perSecond({ count, forMs }: Load): number {
  return (1_000 * count) / forMs;
}

/** Makes the load's requests from now on, each burst at a random time of its own interval. Returns their results. */
export function offer<Result>(
  { world }: Deployment,
  { count, forMs, burst }: Load,
  request: (number: number) => Promise<Result>,
): Promise<Result>[] {
  const bursts = Math.ceil(count / burst);
  const results: Promise<Result>[] = [];
  for (let index = 0; index < bursts; index++) {
    const arrived = sleep(world.clock, (forMs * (index + world.random())) / bursts);
    const end = Math.min(count, (index + 1) * burst);
    for (let number = index * burst; number < end; number++) results.push(arrived.then(() => request(number)));
  }
  // A program may let time pass before it looks at the results.
  void Promise.allSettled(results);
  return results;
}

/** Takes `ms`, or rejects when the signal aborts. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => reject(signal?.reason as Error);
    signal?.addEventListener("abort", abort);
    clock.setTimeout(() => {
      signal?.removeEventListener("abort", abort);
      resolve();
    }, ms);
  });
}
