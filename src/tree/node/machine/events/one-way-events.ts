/** The receiving side of `sendToNode` and `sendParent`: gives a machine the events of one call, one after the other. */
import { textOf } from "../../../../base/mishaps.js";
import type { Clock } from "../../../../base/time/clock.js";
import { mustPause, yielded } from "../../../../base/time/yielding.js";
import { type OneWayAnswer, SENDERS } from "../../../protocol/machine-events.js";
import type { Meta } from "../../../protocol/messages.js";
import { claimedActor } from "../../../statechart/sender-claims.js";
import { type Sender, senderOf } from "../../../statechart/step-marks.js";

const REASON_LENGTH_MAX = 200;
/** No sender puts more into one call. */
const SENDERS_LENGTH_MAX = 131_072;

export interface EventReceiver {
  readonly clock: Clock;
  isRunning(): boolean;
  /** Processes an event. Returns a promise only if the event is validated first. @throws why it was rejected */
  take(event: unknown, index: number): unknown;
}

type Answer = OneWayAnswer | undefined;
type Rejection = readonly [index: number, why: string];

/** Usually the answer is undefined, which costs the node's memory of outcomes next to nothing. */
export function takeEvents(
  receiver: EventReceiver,
  events: readonly unknown[],
  from = 0,
  rejected: Rejection[] = [],
): Answer | Promise<Answer> {
  for (let index = from; index < events.length; index++) {
    // An event that crashes the machine must not cost the events behind it.
    if (!receiver.isRunning()) return { rejected, takenCount: index };
    // Slow events must not add up to a stall, for which a supervisor would kill the process.
    if (index > from && mustPause(receiver.clock))
      return yielded("event").then(() => takeEvents(receiver, events, index, rejected));
    try {
      const taking = receiver.take(events[index], index);
      if (!(taking instanceof Promise)) continue;
      const taken = taking.catch((error: unknown) => rejected.push(rejectionOf(index, error)));
      const inTurn = taken.then(() => (mustPause(receiver.clock) ? yielded("event") : undefined));
      return inTurn.then(() => takeEvents(receiver, events, index + 1, rejected));
    } catch (error) {
      rejected.push(rejectionOf(index, error));
    }
  }
  return rejected.length === 0 ? undefined : { rejected };
}

/** Returns the function that gives the sender of the call's event at an index. */
export function sendersIn(meta: Meta, caller: string): (index: number) => Sender | null {
  const header = meta[SENDERS];
  if (header === undefined) {
    const machine = senderOf(caller, { isMachine: true });
    return () => machine;
  }
  const claims = claimsIn(header);
  return (index) => claimedActor(claims[index]);
}

function claimsIn(header: string): readonly unknown[] {
  try {
    const claims: unknown = header.length > SENDERS_LENGTH_MAX ? null : JSON.parse(header);
    return Array.isArray(claims) ? claims : [];
  } catch {
    return [];
  }
}

function rejectionOf(index: number, error: unknown): Rejection {
  return [index, textOf(error).slice(0, REASON_LENGTH_MAX).toWellFormed()];
}
