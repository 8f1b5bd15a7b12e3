/** The calls that wait at a node because an operator holds it. They take no place in its queue, which the services still need. */
import { type Outcome, refused } from "../../calls/call.js";
import { isReservedName } from "../../protocol/direct.js";
import { reserveMs } from "../../../base/time/reserve.js";

/** Who holds a node, why and since when. */
export interface NodeHold {
  readonly by: string;
  readonly reason: string;
  /** Milliseconds since 1970. */
  readonly atMs: number;
}

/** Locks, leases and the library's other calls are never held. Calls to durable actors are the user's work, and are held. */
export function passesHold(name: string): boolean {
  return isReservedName(name) && !name.startsWith("ft.actor.");
}

export class Hold<Call extends { readonly deadlineAtMs: number }> {
  readonly who: NodeHold;
  /** In the order of arrival, each with the time at which it is refused. */
  readonly calls = new Map<Call, number>();

  constructor(who: NodeHold) {
    this.who = who;
  }

  /** Returns when the call is to be refused: so early that its caller learns why, and that it did not begin. */
  add(call: Call, nowMs: number): number {
    const untilMs = call.deadlineAtMs - reserveMs(call.deadlineAtMs - nowMs);
    this.calls.set(call, untilMs);
    return untilMs;
  }

  refusal(code: Parameters<typeof refused>[0], what: string): Outcome {
    const { by, reason } = this.who;
    return refused(code, `${what}: the node is held by ${by}${reason && ` (${reason})`}`);
  }
}
