/** Tells an invoked promise, callback or observable which attempt it is. */
import { WrongStateError } from "../../base/errors.js";
import { detailsOf } from "../statechart/invocation.js";
import type { ActorAddress } from "./views.js";

/** One run of an invocation. `kind` and `id` are those of its durable actor. */
export interface InvocationAttempt extends ActorAddress {
  /** The same for every run of this invocation, on any host, and for no other invocation. Pass it to what you call. */
  readonly idempotencyKey: string;
  /**
   * 1, plus the number of runs that failed. A run that was interrupted by a crash or a move does not count.
   *
   * It starts at 1 again after `resume`.
   */
  readonly attempt: number;
  /** The fencing token of the host. It is higher on each later owner of the actor. */
  readonly token: number;
}

/**
 * Returns the attempt of an invocation in a durable actor. Pass the `self` that `fromPromise`, `fromCallback` or
 * `fromObservable` gives to your function.
 *
 * @throws WrongStateError if `self` does not belong to an invocation of a durable actor
 */
export function attemptOf(self: object): InvocationAttempt {
  const attempt = detailsOf(self);
  if (attempt !== undefined) return attempt as InvocationAttempt;
  throw new WrongStateError("attemptOf needs the self of a promise, callback or observable in a durable actor");
}
