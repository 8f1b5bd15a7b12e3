/**
 * Ties a signal to the lease under which its work runs. A frozen process aborts no signal, so `runProgram` must know in
 * advance when another process may take the work over.
 */

/** Returns how long the lease is certain to last, in milliseconds: 0 once it is lost, and Infinity while none is held. */
export type LeaseReader = () => number;

const leasesBySignal = new WeakMap<AbortSignal, () => LeaseReader>();

/** `openReader` is called once for each program that gets the signal. */
export function tieToLease(signal: AbortSignal, openReader: () => LeaseReader): void {
  leasesBySignal.set(signal, openReader);
}

/** Returns undefined for a signal that is tied to no lease. */
export function leaseReaderOf(signal: AbortSignal | undefined): LeaseReader | undefined {
  return signal && leasesBySignal.get(signal)?.();
}
