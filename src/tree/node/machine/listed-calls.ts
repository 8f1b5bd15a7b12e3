/**
 * Keeps each call for a listed child, or for a node below one, with its `Addressee`. By its path alone, a call would miss
 * a child that the machine has just listed, and a call that waits would reach a successor.
 *
 * LCA1. A call is for the entry that the list has when the call first comes to this node.
 * LCA2. It waits for that child's first start, within its deadline. At most `linkQueueMax` calls wait for one child.
 *       None waits in a stopping node, because the stop waits for the calls.
 * LCA3. Once that child is gone, the call is rejected. Calls in the child's link end with that link, because a successor
 *       gets a new one.
 * LCA4. An idempotent call may run in any process of its path, so each of its attempts counts as a new call.
 */
import { CANCELLED_UNSENT, type OutgoingCall } from "../../calls/call-entry.js";
import { type CallSink, noChild, type Outcome, refused } from "../../calls/call.js";
import { ONE_WAY } from "../../protocol/machine-events.js";
import { splitTarget } from "../../protocol/path.js";
import type { ListedCallGate } from "../core/child-listing.js";
import type { NodeCore } from "../core/core.js";
import type { Addressee } from "./addressee.js";

interface HeldCall {
  readonly call: OutgoingCall;
  readonly addressee: Addressee;
  readonly cancelWait: () => void;
}

export class ListedCalls implements ListedCallGate {
  readonly #core: NodeCore;
  readonly #addresseeOf: (id: string) => Addressee | undefined;
  /** By the call's id, which several callers may share. */
  readonly #held = new Map<string, Set<HeldCall>>();
  /** The node's own calls that are submitted again after `OVERLOADED`. */
  readonly #waitingForRoom = new WeakMap<OutgoingCall, Addressee>();

  constructor(core: NodeCore, addresseeOf: (id: string) => Addressee | undefined) {
    this.#core = core;
    this.#addresseeOf = addresseeOf;
  }

  submit(call: OutgoingCall, target: string, send: () => void): void {
    const addressee = isOwnEvent(call) ? undefined : this.#bind(call, target);
    if (addressee === undefined) send();
    else if (addressee.state === "coming" && !this.#core.isLeaving) this.#hold(call, addressee, send);
    else this.#release(call, addressee, send);
  }

  reserve(call: OutgoingCall, target: string): void {
    this.#bind(call, target);
  }

  cancel(id: string, sink: CallSink): boolean {
    for (const held of this.#held.get(id) ?? []) {
      if (held.call.sink !== sink) continue;
      held.cancelWait();
      this.#forget(held);
      sink.settle(CANCELLED_UNSENT, id);
      return true;
    }
    return false;
  }

  rejectWaiting(): void {
    for (const sharing of this.#held.values()) {
      for (const held of sharing) {
        held.cancelWait();
        this.#forget(held);
        held.call.sink.settle(this.#rejectionOf(held.call, held.addressee), held.call.id);
      }
    }
  }

  /** LCA1 */
  #bind(call: OutgoingCall, target: string): Addressee | undefined {
    const { childId } = splitTarget(target);
    const { idempotent, waitsForRoom } = call.content;
    if (idempotent || waitsForRoom !== true) return this.#addresseeOf(childId); // LCA4
    const addressee = this.#waitingForRoom.get(call) ?? this.#addresseeOf(childId);
    if (addressee !== undefined) this.#waitingForRoom.set(call, addressee);
    return addressee;
  }

  /** LCA2 */
  #hold(call: OutgoingCall, addressee: Addressee, send: () => void): void {
    const core = this.#core;
    if (addressee.callCount >= core.options.linkQueueMax) {
      const why = `${addressee.callCount} calls already wait for the start of child ${addressee.id}`;
      return call.sink.settle(refused("OVERLOADED", why), call.id);
    }
    const { deadlineAtMs, sendUntilMs = deadlineAtMs } = call.content;
    const cancelWait = addressee.wait(core, Math.max(0, Math.ceil(sendUntilMs - core.now())), () => {
      this.#forget(held);
      this.#release(call, addressee, send);
    });
    const held = { call, addressee, cancelWait };
    addressee.callCount++;
    this.#held.set(call.id, (this.#held.get(call.id) ?? new Set<HeldCall>()).add(held));
  }

  #forget(held: HeldCall): void {
    const sharing = this.#held.get(held.call.id);
    sharing?.delete(held);
    if (sharing?.size === 0) this.#held.delete(held.call.id);
    held.addressee.callCount--;
  }

  #release(call: OutgoingCall, addressee: Addressee, send: () => void): void {
    if (addressee.state === "present") send();
    else call.sink.settle(this.#rejectionOf(call, addressee), call.id);
  }

  /** Callers try again after `UNAVAILABLE`, and may then reach a successor of the child or of this node. */
  #rejectionOf({ content }: OutgoingCall, { id, state }: Addressee): Outcome {
    const { isLeaving, isOver } = this.#core;
    const notStarted = `child ${id} has not started`;
    if (isLeaving || isOver) return refused("UNAVAILABLE", notStarted);
    if (state === "coming") return refused("DEADLINE_EXCEEDED", notStarted);
    const message = `the child ${id} that it was sent to is no longer listed`;
    return content.idempotent ? refused("UNAVAILABLE", message) : { ...noChild(id), message }; // LCA3, LCA4
  }
}

/** The events of the node's own machine have waited for their addressee in its outbox. */
function isOwnEvent({ content }: OutgoingCall): boolean {
  return content.meta?.[ONE_WAY] !== undefined && content.origin === null;
}
