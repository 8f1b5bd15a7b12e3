/**
 * Holds back a node's work while its process may have been replaced. A node normally asks its parent about that
 * (lease.ts). But a parent in the same thread stalls together with its child, and would confirm the child at once. So
 * the child obeys the lease of its _head_: its highest ancestor in this thread, or the node itself if it has none.
 *
 * Each `permits…` method describes the situation, and lets held-work.ts decide. The head's lease calls `resume` when the
 * situation has changed, and all that waits in its subtree then asks again.
 *
 * LSC4. A node keeps its head when its session ends, because it may still have old calls.
 * LSC5. A supervised child in another thread or process cannot ask the head, so its supervisor holds back the commands
 *       that it relays to that child.
 */
import {
  type Caller,
  callWaitsForLease,
  callWaitsForServer,
  documentWaits,
  type Situation,
} from "../../../../machines/node/held-work.js";
import type { Call } from "../../calls/call.js";
import { pathBelow } from "../../protocol/path.js";
import { nodesWithBoot } from "../../transport/thread-nodes.js";
import type { NodeCore } from "../core/core.js";
import type { Lease } from "./lease.js";

export interface LeaseChainPort {
  readonly core: NodeCore;
  readonly lease: Lease;
  readonly leaseChain: LeaseChain;
  readonly owned: { has(id: string): boolean };
  readonly pulse: { latenessMs(nowMs: number): number };
  readonly work: { resume(): void };
}

/** A call or a post. Only its sender matters. */
export interface Sent {
  readonly origin: { readonly caller: string | null } | null;
}

/** The calls of so many unconfirmed stalls in a row may wait to be relayed. */
const STALLS_MAX = 4;

export class LeaseChain {
  readonly #node: LeaseChainPort;
  /** Null for a head. */
  #parent: LeaseChain | null = null;
  /** The children that hold work back, or whose descendants do. */
  #waitingChildren: Set<LeaseChain> | null = null;
  /** The callbacks of `whenResumed`, in their order. */
  #callbacks: Set<() => void> | null = null;
  #hasCallWaitingForServer = false;

  constructor(node: LeaseChainPort) {
    this.#node = node;
  }

  /** Call it when the parent process with this boot id has opened a session (LSC4). An autonomous node is always a head. */
  follow(parentBoot: string): void {
    const { core } = this.#node;
    const parent = nodesWithBoot(core, parentBoot).at(-1)?.owner as LeaseChainPort | null | undefined;
    const isHead = core.isAutonomous || parent?.core.path !== core.parentPath;
    this.#stopWaiting();
    this.#parent = isHead ? null : parent.leaseChain;
  }

  /** Returns whether this call's handler may start now. If not, the node's work is resumed later. */
  permits(call: Sent, nowMs: number): boolean {
    this.#noteStallOfHead(nowMs);
    const { lease } = this.#head;
    if (lease.state === "valid" && !lease.isCutOff) return true;
    const situation = this.#situation;
    const caller = this.#callerOf(call);
    const waitsForServer = callWaitsForServer(situation, caller);
    // A head has checked its own lease already.
    const waitsForLease = this.#parent !== null && callWaitsForLease(situation, caller);
    if (!waitsForServer && !waitsForLease) return true;
    if (waitsForServer) {
      this.#hasCallWaitingForServer = true;
      lease.askAfterOutage();
    }
    this.#startWaiting();
    return false;
  }

  /** Returns whether a command of the parent may be relayed to this child now (LSC5). If not, use `whenResumed`. */
  permitsRelay(call: Sent, child: { readonly id: string; readonly boot: string }): boolean {
    const { core, owned } = this.#node;
    if (!owned.has(child.id)) return true;
    this.#noteStallOfHead(core.now());
    if (this.#head.lease.state === "valid") return true;
    const asksHeadItself = nodesWithBoot(core, child.boot).length > 0;
    return asksHeadItself || !callWaitsForLease(this.#situation, this.#callerOf(call));
  }

  /** Returns whether the node may take a document of its parent now. If not, use `whenResumed`. */
  permitsDocument(): boolean {
    const { core, lease } = this.#head;
    const hasBypassedServer = this.#parent !== null && this.#node.core.localSessions !== null;
    const isHeadReplaceable = !core.takesOwnEpoch;
    if (!hasBypassedServer || !isHeadReplaceable || !documentWaits(this.#situation)) return true;
    lease.askAfterOutage();
    return false;
  }

  /** Whether a call may start while earlier ones wait. That is so where the rules depend on the caller. */
  get allowsOvertaking(): boolean {
    if (this.#hasCallWaitingForServer) return true;
    // A waiting node is among its parent's waiting children. That a sibling counts too does no harm.
    const isWorkWaiting = this.#parent !== null && this.#parent.#waitingChildren !== null;
    return isWorkWaiting && (this.#isInReplica || this.#head.lease.isOrphaned);
  }

  /**
   * How many commands may wait to be relayed before this one is rejected. The head's parent sends as many as the head can
   * run and queue. It does so again after each stall, so stalls that follow each other need a limit too.
   */
  relaysMax(call: Call): number {
    const { queueMax } = this.#node.core.options;
    if (this.#callerOf(call) !== "outside") return queueMax;
    const head = this.#head.core.options;
    return Math.max(queueMax, STALLS_MAX * (head.concurrency + head.queueMax));
  }

  // The facts

  get #head(): LeaseChainPort {
    return this.#parent === null ? this.#node : this.#parent.#head;
  }

  /** The head's next heartbeat would notice a stall too, but may come after the work that asks now. */
  #noteStallOfHead(nowMs: number): void {
    const { core, lease, pulse } = this.#head;
    if (!core.takesOwnEpoch && !core.isOver) lease.noteStall(pulse.latenessMs(nowMs));
  }

  get #situation(): Situation {
    const { core } = this.#node;
    const head = this.#head;
    return {
      headLease: head.lease.state,
      isInOutage: core.localSessions !== null && head.lease.isCutOff,
      isInReplica: this.#isInReplica,
      headPolicy: head.core.options.onOrphaned,
      ownPolicy: core.options.onOrphaned,
    };
  }

  /** Looks at each ancestor, because the replica that also runs the root is not a head. */
  get #isInReplica(): boolean {
    if (this.#node.core.options.supervision.isOfReplica) return true;
    return this.#parent !== null && this.#parent.#isInReplica;
  }

  #callerOf({ origin }: Sent): Caller {
    const { core } = this.#node;
    const path = origin === null ? core.commander : origin.caller;
    if (path === core.path) return "self";
    return path !== null && pathBelow(this.#head.core.path, path) !== null ? "subtree" : "outside";
  }

  // Waiting

  /** Calls back once, at the next `resume`. Returns the function that cancels it. */
  whenResumed(callback: () => void): () => void {
    const callbacks = (this.#callbacks ??= new Set());
    callbacks.add(callback);
    this.#startWaiting();
    return () => void callbacks.delete(callback);
  }

  /** Tries again all that waits at this node and below it. */
  resume(): void {
    const children = this.#waitingChildren;
    const callbacks = this.#callbacks;
    this.#waitingChildren = null;
    this.#callbacks = null;
    this.#hasCallWaitingForServer = false;
    for (const callback of callbacks ?? []) callback();
    this.#node.work.resume();
    for (const child of children ?? []) child.resume();
  }

  /** The node has ended, so its waiting descendants must ask again. */
  close(): void {
    if (this.#waitingChildren === null) this.#stopWaiting();
    else this.resume();
  }

  /** Joins the waiting children of each ancestor, so that `resume` finds this node from any of them. */
  #startWaiting(): void {
    const parent = this.#parent;
    if (parent === null) return;
    parent.#waitingChildren ??= new Set();
    parent.#waitingChildren.add(this);
    parent.#startWaiting();
  }

  #stopWaiting(): void {
    if (this.#parent !== null) this.#parent.#waitingChildren?.delete(this);
  }
}
