/** Links each message that a node has received to its sending, so that `order.ts` can order the records of many nodes. */
import { inOrder, type Timed } from "../../observe/machine-sequence/order.js";
import type { SequenceEvent } from "../../observe/sequence.js";

/** An event, and the node that recorded it. */
export interface Witnessed {
  readonly path: string;
  readonly event: SequenceEvent;
}

/** The nodes' clocks are not measured. They only order what no message links. */
const UNMEASURED = { clock: {}, errorMs: 0 };

/** Each node's order is kept, and no message arrives before it was sent. */
export function messagesInOrder(byNode: ReadonlyMap<string, readonly SequenceEvent[]>): Witnessed[] {
  const sendingPlaces = new Map<string, number>();
  for (const [path, events] of byNode) {
    for (const [place, event] of events.entries()) {
      if (event.from === path && !sendingPlaces.has(keyOf(event))) sendingPlaces.set(keyOf(event), place);
    }
  }
  const timed = (path: string, event: SequenceEvent): Witnessed & Timed => {
    const causePlace = sendingPlaces.get(keyOf(event));
    const cause = causePlace === undefined ? { cause: null } : { cause: event.from, causePlace };
    return { path, event, atMs: event.atMs, ...UNMEASURED, ...cause };
  };
  return inOrder(Array.from(byNode, ([path, events]) => [path, events.map((event) => timed(path, event))] as const));
}

/** The same at both ends of a link. */
function keyOf({ from, to, kind, seq, callId }: SequenceEvent): string {
  return [from, to, kind, seq, callId].join(" ");
}
