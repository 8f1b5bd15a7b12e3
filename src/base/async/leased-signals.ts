/**
 * Ties a signal to the lease under which its work runs. A frozen process aborts no signal, so `runProgram` must know in
 * advance when another process may take the work over.
 */
import { AsyncLocalStorage } from "node:async_hooks";

/** Returns how long the lease is certain to last, in milliseconds: 0 once it is lost, and Infinity while none is held. */
export type LeaseReader = () => number;

const leasesBySignal = new WeakMap<AbortSignal, () => LeaseReader>();

/** `openReader` is called once for each program that gets the signal. */
export function tieToLease(signal: AbortSignal, openReader: () => LeaseReader): void {
  leasesBySignal.set(signal, openReader);
}

/** For the code of a promise, whose programs may get a signal of its own making, such as one of `AbortSignal.any`. */
const leasesOfContext = new AsyncLocalStorage<(() => LeaseReader) | undefined>();

/** Runs code whose programs are all tied to a lease, or without `openReader` to none of its caller's. */
export function runUnderLease<Result>(openReader: (() => LeaseReader) | undefined, code: () => Result): Result {
  return openReader === leasesOfContext.getStore() ? code() : leasesOfContext.run(openReader, code);
}

/** The leases of a program that the running code starts with this signal. Undefined if there is none. */
export function leaseOfProgram(signal: AbortSignal | undefined): LeaseReader | undefined {
  const [ofSignal, ofContext] = [leaseReaderOf(signal), leasesOfContext.getStore()?.()];
  return ofSignal && ofContext ? () => Math.min(ofSignal(), ofContext()) : (ofSignal ?? ofContext);
}

/** Returns undefined for a signal that is tied to no lease. */
export function leaseReaderOf(signal: AbortSignal | undefined): LeaseReader | undefined {
  return signal && leasesBySignal.get(signal)?.();
}
