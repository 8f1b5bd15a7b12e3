/** How events travel to a node's machine. They are ordinary calls, so `authorize` and `confine` apply to them. */

/** The operation that gives a machine an event. */
export const MACHINE_SEND = "ft-machine@1.send";

/**
 * The header that marks such a call as _one-way_: it comes from another machine, which reads no view. Its input may then
 * be a list of events, which 0.8.0 rejects as invalid. The value is the target's path for `sendParent`, and otherwise empty.
 */
export const ONE_WAY = "ft-one-way";

/** The answer to a one-way call; undefined if all events were processed. 0.8.0 answers with a view, which has no such field. */
export interface OneWayAnswer {
  readonly rejected?: readonly (readonly [index: number, why: string])[];
  /** The machine ended after this many events. The others have not reached it. */
  readonly takenCount?: number;
  /** The sender's parent is a pool, which has passed the events to a member. That member has ignored them. */
  readonly isPool?: boolean;
}
