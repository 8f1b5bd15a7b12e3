/**
 * Keeps each call for a listed child, or for a node below one, with its `Addressee`. By its path alone, a call would miss
 * a child that the machine has just listed, and a repeated call would reach a successor.
 *
 * LCA1. A call is for the entry that the list has when the call first comes to this node.
 * LCA2. It waits for that child's first start, within its deadline. At most `linkQueueMax` calls wait for one child.
 * LCA3. Once that child is gone, the call is rejected, and its caller does not send it again. Calls in the child's link
 *       end with that link, because a successor gets a new one.
 */
import { rememberLatest } from "../../../base/remember-latest.js";
import { CANCELLED_UNSENT, type OutgoingCall } from "../../calls/call-entry.js";
import { type CallSink, noChild, type Outcome, refused, UNLISTED } from "../../calls/call.js";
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

interface RelayedCall {
  readonly addressee: Addressee;
  readonly deadlineAtMs: number;
}

export class ListedCalls implements ListedCallGate {
  readonly #core: NodeCore;
  readonly #addresseeOf: (id: string) => Addressee | undefined;
  /** By the call's id, which several callers may share. */
  readonly #held = new Map<string, Set<HeldCall>>();
  /** The node's own calls that may be submitted again. */
  readonly #own = new WeakMap<OutgoingCall, Addressee>();
  /** The idempotent calls of other nodes that may come again, by id. */
  readonly #relayed = new Map<string, RelayedCall>();

  constructor(core: NodeCore, addresseeOf: (id: string) => Addressee | undefined) {
    this.#core = core;
    this.#addresseeOf = addresseeOf;
  }

  submit(call: OutgoingCall, target: string, send: () => void): void {
    const addressee = isOwnEvent(call) ? undefined : this.#bind(call, target);
    if (addressee === undefined) send();
    else if (addressee.state === "coming") this.#hold(call, addressee, send);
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

  answered(id: string, { status, handlerCode }: Outcome): void {
    const mayComeAgain = (status === "notStarted" || status === "unknown") && handlerCode !== UNLISTED;
    if (!mayComeAgain) this.#relayed.delete(id);
  }

  /** LCA1 */
  #bind(call: OutgoingCall, target: string): Addressee | undefined {
    const { childId } = splitTarget(target);
    const { idempotent, waitsForRoom, key, deadlineAtMs } = call.content;
    if (!idempotent && waitsForRoom !== true) return this.#addresseeOf(childId);
    const isOwn = key !== undefined;
    const addressee = (isOwn ? this.#own.get(call) : this.#recall(call.id, childId)) ?? this.#addresseeOf(childId);
    if (addressee === undefined) return undefined;
    if (isOwn) this.#own.set(call, addressee);
    else rememberLatest(this.#relayed, call.id, { addressee, deadlineAtMs }, this.#core.options.outcomesMax);
    return addressee;
  }

  /** A user may give the same key to a call for another child, or to a later call. */
  #recall(callId: string, childId: string): Addressee | undefined {
    const known = this.#relayed.get(callId);
    return known?.addressee.id === childId && this.#core.now() < known.deadlineAtMs ? known.addressee : undefined;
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

  #release(call: OutgoingCall, { id, state }: Addressee, send: () => void): void {
    if (state === "present") return send();
    const code = this.#core.isOver ? "UNAVAILABLE" : "DEADLINE_EXCEEDED";
    call.sink.settle(state === "gone" ? unlisted(id) : refused(code, `child ${id} has not started`), call.id);
  }
}

/** LCA3 */
function unlisted(id: string): Outcome {
  const message = `the child ${id} that it was sent to is no longer listed`;
  return { ...noChild(id, ""), message, handlerCode: UNLISTED };
}

/** The events of the node's own machine have waited for their addressee in its outbox. */
function isOwnEvent({ content }: OutgoingCall): boolean {
  return content.meta?.[ONE_WAY] !== undefined && content.origin === null;
}
