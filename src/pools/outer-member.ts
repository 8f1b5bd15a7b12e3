/**
 * Finds the member that runs a nested call's outer call. Only that member gives the call a slot of its own. At any other
 * busy member it would wait for handlers that wait for such calls in turn, until a whole burst has timed out.
 */
import { hopsOf } from "../tree/calls/call-chains.js";
import type { OutgoingCall } from "../tree/calls/call-entry.js";
import { NODE_DEFAULTS } from "../tree/node/options/defaults.js";
import type { Member } from "./member.js";

/** Beyond this many calls for each outer call, a fan-out is spread over the members as usual. */
const FAN_OUT_MAX = 32;

/** Whether the call may be nested, and would find no free slot at this member. */
export function mayStarveAt({ load }: Member, call: OutgoingCall): boolean {
  return load >= NODE_DEFAULTS.concurrency && hopsOf(call) > 0 && !call.content.urgent;
}

/** Returns the least loaded member that has an outer call, and fewer than `loadMax` calls. */
export function outerMember(candidates: readonly Member[], call: OutgoingCall, loadMax: number): Member | undefined {
  let best: Member | undefined;
  for (const member of candidates) {
    if (member.load >= (best?.load ?? loadMax)) continue;
    const { outer, alike } = member.link.calls.countChain(call);
    if (alike < FAN_OUT_MAX * outer) best = member;
  }
  return best;
}
