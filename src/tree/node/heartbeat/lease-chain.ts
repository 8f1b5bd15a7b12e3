/**
 * Holds back a node's work while its process may have been replaced. A node normally asks its parent about that
 * (lease.ts). But a parent in the same thread stalls together with its child, and would confirm the child at once. So
 * the child obeys the lease of its _head_: its highest ancestor in this thread, or the node itself if it has none.
 *
 * Work waits for one of two reasons. The head's lease may be in doubt, which `mayStart` judges. Or the process is in an
 * _outage_: it has lost its server, while the sessions within its thread go on. What waits is tried again at `resume`.
 *
 * LSC1. A node starts a handler only while its head's lease is valid, and none once the head was fenced.
 * LSC2. A root or an autonomous node is always a head, and its stalls hold up no descendant.
 * LSC3. No other process takes a replica's path, so calls between the nodes of its subtree need no lease of the replica.
 * LSC4. A node keeps its head when its session ends, because it may still have old calls.
 * LSC5. A supervised child in another thread or process cannot ask the head, so its supervisor holds back the commands
 *       that it relays to that child.
 * LSC6. While a head has no parent, calls between the nodes of its subtree go on, also after a stall. They wait only if
 *       both the head and the called node have the policy `pause`.
 * LSC7. Local sessions outlast an outage, in which the head may be replaced. Calls between the nodes of its subtree then
 *       go on only if both the head and the called node have the policy `continue`.
 * LSC8. Documents within the subtree wait in such an outage only if the head has another policy, and can be replaced.
 */
import type { Call } from "../../calls/call.js";
import { pathBelow } from "../../protocol/path.js";
import type { NodeCore } from "../core/core.js";
import type { Lease } from "./lease.js";

export interface LeaseChainPort {
  readonly core: NodeCore;
  readonly lease: Lease;
  readonly leaseChain: LeaseChain;
  readonly threadNodes: { withBoot(boot: string): readonly LeaseChainPort[] };
  readonly owned: { has(id: string): boolean };
  readonly pulse: { latenessMs(nowMs: number): number };
  readonly work: { resume(): void };
}

/**
 * - `stalled`: the head's process has stood still, and its parent has not answered since.
 * - `stalledOrphan`: the same, and the head has no session in which to ask.
 * - `paused`: the head has no session with a parent, and its policy is `pause`.
 * - `revoked`: the head has ended, and another process has or may have its path.
 */
type HeadState = "valid" | "stalled" | "stalledOrphan" | "paused" | "revoked";

/** Who has made a call: the called node itself, another node of the head's subtree, or one behind the head's parent. */
type Caller = "self" | "subtree" | "outside";

/** The option `onOrphaned` of the head and the called node, if they agree on it. */
type Policy = NodeCore["options"]["onOrphaned"] | "mixed";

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
  #isRevoked = false;
  /** A call waits because of LSC7. */
  #holdsForOutage = false;

  constructor(node: LeaseChainPort) {
    this.#node = node;
  }

  /** Call it when the parent with this boot id has opened a session (LSC4). */
  follow(parentBoot: string): void {
    const { core, threadNodes } = this.#node;
    const parent = threadNodes.withBoot(parentBoot).at(-1);
    const isHead = core.isAutonomous || parent?.core.path !== core.parentPath; // LSC2
    this.#stopWaiting();
    this.#parent = isHead ? null : parent.leaseChain;
  }

  /** Whether this call's handler may start now. If not, the node's work is resumed once that may have changed. */
  permits(call: Call, nowMs: number): boolean {
    const obstacle = this.#obstacleTo(call, nowMs);
    if (obstacle === "none") return true;
    if (obstacle === "outage") this.#holdsForOutage = true;
    this.#wait();
    return false;
  }

  /** Whether a command of the parent may be relayed to this child now (LSC5). */
  permitsRelay(call: Call, child: { readonly id: string; readonly boot: string }): boolean {
    const { core, owned, threadNodes } = this.#node;
    if (!owned.has(child.id) || this.#headPermits(call, core.now())) return true;
    // A child in this thread asks the head itself.
    return threadNodes.withBoot(child.boot).length > 0;
  }

  /** Whether the node may take a document of its parent now (LSC8). */
  permitsDocument(): boolean {
    if (this.#node.core.localSessions === null || this.#parent === null) return true;
    const head = this.#head();
    const { core, lease } = head.#node;
    const isReplaceable = !core.takesOwnEpoch && !this.#isInReplica;
    if (!isReplaceable || core.options.onOrphaned === "continue") return true;
    if (head.#isRevoked) return false;
    return core.isOver || !lease.checkCutOff();
  }

  /** Whether some calls may start while earlier ones wait (LSC3, LSC6, LSC7). */
  get allowsOvertaking(): boolean {
    if (this.#holdsForOutage) return true;
    if (this.#parent === null || this.#parent.#waitingChildren === null) return false;
    const { core, lease } = this.#head().#node;
    return core.options.supervision.isOfReplica || lease.isOrphaned;
  }

  /**
   * How many commands may wait to be relayed before this one is rejected. The head's parent sends as many as its credit
   * allows. Each stall gives it new credit, so stalls that follow each other without a confirmation need a limit too.
   */
  relaysMax(call: Call): number {
    const { queueMax } = this.#node.core.options;
    if (this.#callerOf(call) !== "outside") return queueMax;
    const head = this.#head().#node.core.options;
    return Math.max(queueMax, STALLS_MAX * (head.concurrency + head.queueMax));
  }

  /** Calls back once, when `permitsRelay` or `permitsDocument` may have changed. Returns the function that cancels it. */
  whenResumed(callback: () => void): () => void {
    const callbacks = (this.#callbacks ??= new Set());
    callbacks.add(callback);
    this.#wait();
    return () => void callbacks.delete(callback);
  }

  /** Tries again all that waits at this node and below it. */
  resume(): void {
    const children = this.#waitingChildren;
    const callbacks = this.#callbacks;
    this.#waitingChildren = null;
    this.#callbacks = null;
    this.#holdsForOutage = false;
    for (const callback of callbacks ?? []) callback();
    this.#node.work.resume();
    for (const child of children ?? []) child.resume();
  }

  /** Call it before a fenced node ends its calls: its descendants start nothing from now on (LSC1). */
  revoke(): void {
    this.#isRevoked = true;
  }

  /** The node has ended. If it was still waiting for its parent's confirmation, that never comes. */
  close(): void {
    if (this.#node.lease.isUnconfirmed) this.revoke();
    if (this.#waitingChildren === null) this.#stopWaiting();
    else this.resume();
  }

  #head(): LeaseChain {
    return this.#parent === null ? this : this.#parent.#head();
  }

  /** Looks at each ancestor, because the replica that also runs the root is not a head. */
  get #isInReplica(): boolean {
    if (this.#node.core.options.supervision.isOfReplica) return true;
    return this.#parent !== null && this.#parent.#isInReplica;
  }

  #obstacleTo(call: Call, nowMs: number): "none" | "outage" | "head" {
    if (this.#waitsForServer(call)) return "outage";
    // A head has checked its own lease already.
    return this.#parent === null || this.#headPermits(call, nowMs) ? "none" : "head";
  }

  #headPermits(call: Call, nowMs: number): boolean {
    const head = this.#head();
    const state = head.#stateAsHead(nowMs);
    if (state === "valid") return true;
    const isReplica = head.#node.core.options.supervision.isOfReplica;
    return mayStart(state, this.#callerOf(call), this.#policy, { isReplica });
  }

  #stateAsHead(nowMs: number): HeadState {
    const { core, lease, pulse } = this.#node;
    if (core.options.autonomous || lease.isOfRoot) return "valid"; // LSC2
    if (this.#isRevoked) return "revoked";
    if (core.isOver || lease.isValid(pulse.latenessMs(nowMs))) return "valid";
    if (!lease.isUnconfirmed) return "paused";
    return lease.isOrphaned ? "stalledOrphan" : "stalled";
  }

  /** Whether a call from another node of the subtree must wait for the end of an outage (LSC7). */
  #waitsForServer(call: Call): boolean {
    if (this.#node.core.localSessions === null || this.#policy === "continue") return false;
    const { core: head, lease } = this.#head().#node;
    if (head.isOver || this.#isInReplica || this.#callerOf(call) !== "subtree") return false; // LSC3
    return lease.checkCutOff();
  }

  get #policy(): Policy {
    const { onOrphaned } = this.#node.core.options;
    return onOrphaned === this.#head().#node.core.options.onOrphaned ? onOrphaned : "mixed";
  }

  #callerOf({ origin }: Call): Caller {
    const { core } = this.#node;
    const path = origin === null ? core.commander : origin.caller;
    if (path === core.path) return "self";
    return path !== null && pathBelow(this.#head().#node.core.path, path) !== null ? "subtree" : "outside";
  }

  /** Joins the waiting children of each ancestor, because any of them may become the head. */
  #wait(): void {
    const parent = this.#parent;
    if (parent === null) return;
    parent.#waitingChildren ??= new Set();
    parent.#waitingChildren.add(this);
    parent.#wait();
  }

  #stopWaiting(): void {
    if (this.#parent !== null) this.#parent.#waitingChildren?.delete(this);
  }
}

/** Whether a call may start below a head whose lease is not valid. */
function mayStart(
  state: Exclude<HeadState, "valid">,
  caller: Caller,
  policy: Policy,
  head: { readonly isReplica: boolean },
): boolean {
  if (state === "revoked") return false; // LSC1
  const isInner = caller !== "outside";
  if (isInner && head.isReplica) return true; // LSC3
  if (state === "stalled") return false; // LSC1
  if (state === "stalledOrphan") return isInner && policy !== "pause"; // LSC6
  return policy !== "pause"; // LSC6
}
