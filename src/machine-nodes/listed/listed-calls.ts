/**
 * Keeps each call or event for a listed child, or for a node below one, with its `Addressee`. By its path alone, a call would
 * miss a child that the machine has just listed, and a call that waits would reach a successor.
 *
 * LCA1. A call is for the entry that the list has when the call first comes to this node. An idempotent call may run in
 *       any process of its path, so each of its attempts counts as a new call.
 * LCA2. It waits in that child's link, which has the deadlines and the bounds. None waits in a stopping node, because
 *       the stop waits for the calls.
 * LCA3. While the list is not known, no id is unknown. Idempotent calls wait for the list in one link, and so do all
 *       calls at the start of a deploy's successor.
 */
import type { AnyMachineSnapshot } from "xstate";
import type { OutgoingCall } from "../../tree/calls/call-entry.js";
import { type CallSink, refused } from "../../tree/calls/call.js";
import { CLIENTS_ID } from "../../tree/protocol/client-path.js";
import { pathBelow, splitTarget } from "../../tree/protocol/path.js";
import { ChildLink } from "../../tree/node/children/child-link.js";
import type { ChildListing } from "../../tree/node/core/child-listing.js";
import { startWaitsUntilMs } from "../../tree/node/children/expected-children.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import { type Addressee, rejectionOf, Waiters } from "./addressee.js";
import type { ListResult } from "./list-entries.js";
import type { ListedChildren } from "./listed-children.js";

/** The longest wait for a change of a listed child before it is looked at again, in milliseconds. */
const CHANGE_WAIT_MS = 1_000;

/** The part of a `MachineHost` that its projections need. */
export interface ProjectionsPort {
  readonly runtime: NodeRuntime;
  /** While the effects of a step run, its snapshot is newer than the last one that was reported. */
  readonly actor: { readonly snapshot: AnyMachineSnapshot } | null;
}

export class ListedCalls implements ChildListing {
  /** The reads and events that wait until the list is known. */
  readonly listWaiters = new Waiters();
  /** Each is called once, when a known list has next been followed. */
  readonly onNextList = new Set<() => void>();
  readonly flush: () => void;
  readonly #runtime: NodeRuntime;
  readonly #listed: ListedChildren;
  readonly #port: ProjectionsPort;
  #awaitingList: ChildLink | null = null;
  /** The calls that are submitted again, after `OVERLOADED` or a deploy's gap, and the posts that are in no outbox. */
  readonly #reserved = new WeakMap<object, Addressee>();

  constructor(port: ProjectionsPort, listed: ListedChildren, flush: () => void) {
    this.flush = flush;
    this.#runtime = port.runtime;
    this.#listed = listed;
    this.#port = port;
  }

  /** The listed child for which an event or a call to this id is meant now. A new entry gets its record here already. */
  addresseeOf(id: string): Addressee | undefined {
    if (id === "") return undefined;
    const snapshot = this.#port.actor?.snapshot;
    if (snapshot === undefined || this.#runtime.phase !== "running") return this.#listed.records.declared.get(id);
    return this.#findOrAdd(id, this.#listed.results.of(snapshot));
  }

  /** `result` is a step's list, which need not have been followed yet. */
  #findOrAdd(id: string, result: ListResult): Addressee | undefined {
    const { list, records } = this.#listed;
    if (records.next.get(id)?.phase === "rejected") return undefined;
    const entry = list.find(id, result);
    // An unknown list may yet have a new entry. Otherwise the child of an earlier list takes what comes until it is gone.
    if (entry === undefined)
      return result === "unknown" ? undefined : (records.next.get(id) ?? records.declared.get(id));
    const known = records.find(entry);
    // The next `follow` must confirm or dismiss a new record, even if the list is then as it was.
    if (known === undefined) list.invalidate();
    return known ?? records.add(entry);
  }

  /** Whether the latest step has removed a child that the machine had listed. */
  hasLeftList(id: string): boolean {
    const { list, records, results } = this.#listed;
    return (
      records.declared.get(id) !== undefined && list.find(id, results.of(this.#port.actor?.snapshot)) === undefined
    );
  }

  /** False while the user's function returns null, and before the machine has started. */
  get #isListKnown(): boolean {
    const snapshot = this.#port.actor?.snapshot;
    if (this.#runtime.phase !== "running" || snapshot?.status === "done") return true;
    return snapshot !== undefined && this.#listed.results.of(snapshot) !== "unknown";
  }

  nextChange(id: string): Promise<void> | null {
    const result = this.#listed.results.of(this.#port.actor?.snapshot);
    const child = this.#findOrAdd(id, result);
    const isSettled = child?.phase === "declared" && this.#listed.list.find(id, result) !== undefined;
    if (child === undefined || isSettled) return null;
    return new Promise((resolve) => child.wait(this.#runtime.core, CHANGE_WAIT_MS, resolve));
  }

  ending(path: string): void {
    this.#listed.ended.add(pathBelow(this.#runtime.core.path, path) ?? "");
  }

  take(call: OutgoingCall, target: string): boolean {
    const { core, work } = this.#runtime;
    const { childId, rest } = splitTarget(target);
    const child = this.reserve(call, childId);
    const isForPresentNode = child?.phase !== "next" && child?.phase !== "gone" && !this.mayBeListed(childId);
    if (isForPresentNode) return false;
    if (child?.phase === "next") {
      child.mailbox ??= this.#newMailbox(childId);
      work.router.submitTo(child.mailbox, call, rest); // LCA2
    } else if (child?.phase === "gone") {
      call.sink.settle(rejectionOf(core, call, childId), call.id);
    } else if (call.content.idempotent || core.now() < startWaitsUntilMs(this.#runtime)) {
      this.#awaitingList ??= this.#newMailbox("");
      work.router.submitTo(this.#awaitingList, call, target); // LCA3
    } else call.sink.settle(refused("UNAVAILABLE", `${core.path} does not know its children yet`), call.id);
    return true;
  }

  stateFor(post: object, id: string, isOwn: boolean): "coming" | "present" | "gone" {
    const child = this.#reserved.get(post) ?? (isOwn ? undefined : this.addresseeOf(id));
    if (child === undefined) return this.mayBeListed(id) ? "coming" : "present";
    this.#reserved.set(post, child); // LCA1
    return child.phase === "gone" ? "gone" : child.phase === "next" ? "coming" : "present";
  }

  tie(message: object, id: string): void {
    const child = this.#listed.records.declared.get(id);
    if (child !== undefined) this.#reserved.set(message, child);
  }

  /** Call it after the list has been followed. */
  listChanged(): void {
    if (!this.#isListKnown) return;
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
    const child = this.addresseeOf(childId);
    const link = children.get(childId);
    // A machine below may already run while the child itself is still starting.
    const isStarting = link?.isAwaited === true && !(rest !== "" && link.isOpen);
    const mustWait = child?.phase === "next" || isStarting || this.mayBeListed(childId);
    if (!mustWait || core.isLeaving || core.isOver) return false;
    this.hurry(childId);
    (child ?? this.listWaiters).wait(core, Math.max(1, Math.ceil(call.content.deadlineAtMs - core.now())), retry);
    return true;
  }

  /** LCA1 */
  reserve(call: OutgoingCall, id: string): Addressee | undefined {
    const { idempotent, waitsForRoom } = call.content;
    if (idempotent) return this.addresseeOf(id);
    const child = this.#reserved.get(call) ?? this.addresseeOf(id);
    if (child !== undefined && waitsForRoom === true) this.#reserved.set(call, child);
    return child;
  }

  cancel(callId: string, id: string, sink: CallSink): void {
    this.#listed.records.next.get(id)?.mailbox?.calls.cancel(callId, sink);
    this.#awaitingList?.calls.cancel(callId, sink);
  }

  hurry(id: string): void {
    this.#runtime.owned.hurry(id, "call");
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
    const needsNoList = id === "" || id === CLIENTS_ID || this.#runtime.children.get(id) !== undefined;
    return !needsNoList && !this.#isListKnown;
  }
}
