/**
 * What the locks of `holdLock` mean for the promises of their machine.
 *
 * MLE1. A promise's program runs under each lock that the machine holds at some time during the run, until that lock is
 *       released.
 * MLE2. While the machine holds a lock, a promise starts only after those that the machine has aborted. Otherwise a state
 *       that times out and tries again would run two programs under one lock.
 */
import { type LeaseReader, runUnderLease } from "../base/async/leased-signals.js";

export interface MachineLock {
  /** Undefined in a generated test. */
  readonly lease: LeaseReader | undefined;
  /** Waits for the promises that the machine has aborted by now. Returns null if there are none. */
  readonly abortedWorkEnded: () => Promise<void> | null;
}

/** Has a set for each system that has ever invoked `holdLock`. */
const bySystem = new WeakMap<object, Set<MachineLock>>();

/** Call it when the machine asks for a lock. Add the lock to the result while its state holds it. */
export function locksOfMachine(system: object): Set<MachineLock> {
  const locks = bySystem.get(system) ?? new Set();
  bySystem.set(system, locks);
  return locks;
}

export function isUnderLock(system: object): boolean {
  return (bySystem.get(system)?.size ?? 0) > 0;
}

/** Runs the function of one of the machine's promises. */
export function runPromise(system: object, run: () => unknown, isAborted: () => boolean): Promise<unknown> {
  const locks = bySystem.get(system);
  const start = (): unknown => runUnderLease(locks && ((): LeaseReader => openMachineLeases(system)), run); // MLE1
  const [lock] = locks ?? [];
  const earlier = lock?.abortedWorkEnded() ?? null;
  if (earlier === null) return Promise.resolve(start());
  return earlier.then(() => (isAborted() ? undefined : start())); // MLE2
}

/** Returns the reader for one program of the machine with this XState system. */
export function openMachineLeases(system: object): LeaseReader {
  const leases = new Set<LeaseReader>();
  return () => {
    for (const { lease } of bySystem.get(system) ?? []) if (lease !== undefined) leases.add(lease);
    let shortestMs = Infinity;
    for (const lease of leases) {
      const leftMs = lease();
      if (leftMs === Infinity) leases.delete(lease);
      shortestMs = Math.min(shortestMs, leftMs);
    }
    return shortestMs;
  };
}
