/**
 * Keeps each call for a listed child, or for a node below one, with its `Addressee`. By its path alone, a call would miss
 * a child that the machine has just listed, and a call that waits would reach a successor.
 *
 * LCA1. A call is for the entry that the list has when the call first comes to this node. An idempotent call may run in
 *       any process of its path, so each of its attempts counts as a new call.
 * LCA2. It waits in that child's link, which has the deadlines and the bounds. None waits in a stopping node, because
 *       the stop waits for the calls.
 * LCA3. While the list is not known, no id is unknown. Idempotent calls wait for the list in one link.
 */
import type { OutgoingCall } from "../../../calls/call-entry.js";
import { type CallSink, refused } from "../../../calls/call.js";
import { CLIENTS_ID } from "../../../protocol/client-path.js";
import { ONE_WAY } from "../../../protocol/machine-events.js";
import { splitTarget } from "../../../protocol/path.js";
import { ChildLink } from "../../children/child-link.js";
import type { ListedCallGate } from "../../core/child-listing.js";
import type { NodeRuntime } from "../../runtime.js";
import { type Addressee, rejectionOf, Waiters } from "./addressee.js";
import type { ListedChildren } from "./listed-children.js";

/** What the list of the machine's present snapshot says. */
interface PresentList {
  readonly isListKnown: boolean;
  addresseeOf(id: string): Addressee | undefined;
}

export class ListedCalls implements ListedCallGate {
  /** The reads and events that wait until the list is known. */
  readonly listWaiters = new Waiters();
  /** Each is called once, when a known list has next been followed. */
  readonly onNextList = new Set<() => void>();
  readonly #runtime: NodeRuntime;
  readonly #listed: ListedChildren;
  readonly #list: PresentList;
  #awaitingList: ChildLink | null = null;
  /** The node's own calls that are submitted again after `OVERLOADED`. */
  readonly #waitingForRoom = new WeakMap<OutgoingCall, Addressee>();

  constructor(runtime: NodeRuntime, listed: ListedChildren, list: PresentList) {
    this.#runtime = runtime;
    this.#listed = listed;
    this.#list = list;
  }

  take(call: OutgoingCall, target: string): boolean {
    const { core, work } = this.#runtime;
    const { childId, rest } = splitTarget(target);
    const child = isOwnEvent(call) ? undefined : this.reserve(call, childId);
    if (child?.phase === "next") {
      child.mailbox ??= this.#newMailbox(childId);
      work.router.submitTo(child.mailbox, call, rest); // LCA2
    } else if (child?.phase === "gone") {
      call.sink.settle(rejectionOf(core, call, childId), call.id);
    } else if (!this.mayBeListed(childId)) return false;
    else if (call.content.idempotent) work.router.submitTo((this.#awaitingList ??= this.#newMailbox("")), call, target);
    else call.sink.settle(refused("UNAVAILABLE", `${core.path} does not know its children yet`), call.id);
    return true;
  }

  /** Call it after the list has been followed. */
  listChanged(): void {
    if (!this.#list.isListKnown) return;
    const calls = this.#awaitingList?.calls.takeAll() ?? [];
    this.#awaitingList = null;
    for (const call of calls) this.#runtime.work.router.submit(call, call.target);
    for (const callback of this.onNextList) callback();
    this.onNextList.clear();
    this.listWaiters.wake();
  }

  holdRead(call: OutgoingCall, target: string, retry: () => void): boolean {
    const { core, children } = this.#runtime;
    const { childId, rest } = splitTarget(target);
    const child = this.#list.addresseeOf(childId);
    const link = children.get(childId);
    // A machine below may already run while the child itself is still starting.
    const isStarting = link?.isAwaited === true && !(rest !== "" && link.isOpen);
    const mustWait = child?.phase === "next" || isStarting || this.mayBeListed(childId);
    if (!mustWait || core.isLeaving || core.isOver) return false;
    this.hurry(childId, call);
    (child ?? this.listWaiters).wait(core, Math.max(1, Math.ceil(call.content.deadlineAtMs - core.now())), retry);
    return true;
  }

  /** LCA1 */
  reserve(call: OutgoingCall, id: string): Addressee | undefined {
    const { idempotent, waitsForRoom } = call.content;
    if (idempotent || waitsForRoom !== true) return this.#list.addresseeOf(id);
    const child = this.#waitingForRoom.get(call) ?? this.#list.addresseeOf(id);
    if (child !== undefined) this.#waitingForRoom.set(call, child);
    return child;
  }

  cancel(callId: string, id: string, sink: CallSink): void {
    this.#listed.records.next.get(id)?.mailbox?.calls.cancel(callId, sink);
    this.#awaitingList?.calls.cancel(callId, sink);
  }

  hurry(id: string, call: OutgoingCall): void {
    this.#runtime.owned.hurry(id, isOwnEvent(call) ? "event" : "call");
  }

  rejectWaiting(): void {
    this.#listed.halt();
    this.#awaitingList?.endCalls("the list of children is not known");
    this.#runtime.children.endAwaitedCalls();
  }

  #newMailbox(id: string): ChildLink {
    const link = new ChildLink(this.#runtime.children, id, { critical: false, listed: true, isRemote: false });
    link.isAwaited = true;
    link.endedWhy = id === "" ? "the list of children is not known yet" : "its predecessor has not ended yet";
    return link;
  }

  /** Whether only a list that is not known yet can say if a child has this id (LCA3). */
  mayBeListed(id: string): boolean {
    const hasLink = id === "" || id === CLIENTS_ID || this.#runtime.children.get(id) !== undefined;
    return !hasLink && !this.#list.isListKnown;
  }
}

/** The events of the node's own machine have waited for their addressee in its outbox. */
function isOwnEvent({ content }: OutgoingCall): boolean {
  return content.meta?.[ONE_WAY] !== undefined && content.origin === null;
}
