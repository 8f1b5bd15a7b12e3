/**
 * The leases of the locks that a machine holds with `holdLock`. A program that has the signal of one of the machine's
 * promises runs under each lock that the machine holds at some time during the run, until that lock is released.
 */
import type { LeaseReader } from "../../base/async/leased-signals.js";

const bySystem = new WeakMap<object, Set<LeaseReader>>();

/** Call the returned function when the machine leaves the lock's state. Later programs do not run under this lease. */
export function addMachineLease(system: object, lease: LeaseReader): () => void {
  const leases = bySystem.get(system) ?? new Set();
  bySystem.set(system, leases.add(lease));
  return () => void leases.delete(lease);
}

/** Returns the reader for one program of the machine with this XState system. */
export function openMachineLeases(system: object): LeaseReader {
  const leases = new Set<LeaseReader>();
  return () => {
    for (const lease of bySystem.get(system) ?? []) leases.add(lease);
    let shortestMs = Infinity;
    for (const lease of leases) {
      const leftMs = lease();
      if (leftMs === Infinity) leases.delete(lease);
      shortestMs = Math.min(shortestMs, leftMs);
    }
    return shortestMs;
  };
}
