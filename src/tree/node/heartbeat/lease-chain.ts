/**
 * Makes a node obey the self-lease of its ancestor. A parent in the same thread stalls together with its child, and
 * confirms that child at once, although both may have been replaced.
 *
 * A node's _chain_ is the node and its ancestors in this thread. The _head_ is the highest of them.
 *
 * LSC1. A node starts a handler only while its head's lease is valid, and none once the head was fenced.
 * LSC2. A root or an autonomous node is always a head, and its stalls hold up no descendant.
 * LSC3. No other process takes a replica's path, so calls between the nodes of its subtree need no lease of the replica.
 * LSC4. A node stays in its chain when its session ends, because it may still have old calls.
 * LSC5. A supervised child in another thread or process cannot ask the head, so its supervisor holds back the commands
 *      that it relays to that child.
 * LSC6. While a head has no parent, calls between the nodes of its subtree go on, also after a stall. They wait only if
 *      both the head and the called node have the policy `pause`.
 * LSC7. Local sessions outlast an outage, in which the head may be replaced. Calls between the nodes of its subtree then
 *      go on only if both the head and the called node have the policy `continue`.
 * LSC8. Documents within the subtree wait in such an outage only if the head has another policy, and can be replaced.
 */
import type { Clock } from "../../../base/time/clock.js";
import type { Call } from "../../calls/call.js";
import { pathBelow } from "../../protocol/path.js";
import type { NodeCore } from "../core/core.js";
import type { Lease } from "./lease.js";

export interface LeaseChainPort {
  readonly core: NodeCore;
  readonly lease: Lease;
  readonly owned: { has(id: string): boolean };
  readonly pulse: { latenessMs(nowMs: number): number };
  readonly work: { resume(): void };
}

/** The calls of so many unconfirmed stalls in a row may wait to be relayed. */
const STALLS_MAX = 4;

/** The running nodes of this thread, by boot id. Simulated processes share a thread, but each has its own clock. */
const runningByClock = new WeakMap<Clock, Map<string, LeaseChain>>();

export class LeaseChain {
  readonly #port: LeaseChainPort;
  /** Null for a head. */
  #parent: LeaseChain | null = null;
  /** The children that hold handlers back, or whose descendants do. */
  #waiting: Set<LeaseChain> | null = null;
  /** The commands that wait to be relayed, in their order (LSC5), and a document that waits (LSC8). */
  #relays: Set<() => void> | null = null;
  /** The node has ended, and another process has or may have its path. */
  #isRevoked = false;
  /** A call waits because of LSC7. */
  #holdsForOutage = false;

  constructor(port: LeaseChainPort) {
    this.#port = port;
  }

  /** Whether some calls may start while earlier ones wait for the head's lease (LSC3, LSC6, LSC7). */
  get allowsOvertaking(): boolean {
    if (this.#holdsForOutage) return true;
    if (this.#parent === null || this.#parent.#waiting === null) return false;
    const { core, lease } = this.#head().#port;
    return core.options.supervision.isOfReplica || lease.isOrphaned;
  }

  /** Lets the node's children in this thread find it. */
  open(): void {
    const { boot, options } = this.#port.core;
    const running = runningByClock.get(options.clock) ?? new Map<string, LeaseChain>();
    runningByClock.set(options.clock, running);
    running.set(boot, this);
  }

  /** The core of a child whose session is within this thread. It knows what is not worth a report. */
  coreOf(child: { readonly isLocal: boolean; readonly isOpen: boolean; readonly boot: string }): NodeCore | undefined {
    if (!child.isLocal || !child.isOpen) return undefined;
    const chain = runningByClock.get(this.#port.core.options.clock)?.get(child.boot);
    return chain && chain.#port.core;
  }

  /** Call it when the parent with this boot id has opened a session (LSC4). */
  follow(parentBoot: string): void {
    const { core } = this.#port;
    const parent = core.isAutonomous ? undefined : runningByClock.get(core.options.clock)?.get(parentBoot); // LSC2
    this.#stopWaiting();
    this.#parent = parent !== undefined && parent.#port.core.path === core.parentPath ? parent : null;
  }

  /** Whether the head lets this call start now. If not, work is resumed once that may have changed. */
  permits(call: Call, nowMs: number): boolean {
    if (this.#waitsForServer(call)) this.#holdsForOutage = true;
    else if (this.#parent === null || this.#headPermits(call, nowMs)) return true;
    this.#wait();
    return false;
  }

  /** Whether a command of the parent may be relayed to this child now (LSC5). */
  permitsRelay(call: Call, child: { readonly id: string; readonly boot: string }): boolean {
    const { core, owned } = this.#port;
    if (!owned.has(child.id) || this.#headPermits(call, core.now())) return true;
    return runningByClock.get(core.options.clock)?.has(child.boot) === true;
  }

  /**
   * How many commands may wait to be relayed before this one is rejected. The head's parent sends as many as its credit
   * allows. Each stall gives it new credit, so stalls that follow each other without a confirmation need a limit too.
   */
  relaysMax(call: Call): number {
    const { queueMax } = this.#port.core.options;
    if (!this.#isFromOutside(call)) return queueMax;
    const head = this.#head().#port.core.options;
    return Math.max(queueMax, STALLS_MAX * (head.concurrency + head.queueMax));
  }

  /** Whether the node may take a document of its parent now (LSC8). */
  permitsDocument(): boolean {
    if (this.#port.core.localSessions === null || this.#parent === null) return true;
    const head = this.#head();
    const { core, lease } = head.#port;
    if (core.options.onOrphaned === "continue" || core.takesOwnEpoch || this.#isInReplica) return true;
    if (head.#isRevoked) return false;
    return core.isOver || !lease.checkCutOff();
  }

  /** Calls back once, when `permitsRelay` or `permitsDocument` may have changed. Returns the function that cancels it. */
  whenResumed(relay: () => void): () => void {
    const relays = (this.#relays ??= new Set());
    relays.add(relay);
    this.#wait();
    return () => void relays.delete(relay);
  }

  /** Asks again whether the handlers of this node, and those that wait below it, may start. */
  resume(): void {
    const waiting = this.#waiting;
    const relays = this.#relays;
    this.#waiting = null;
    this.#relays = null;
    this.#holdsForOutage = false;
    if (relays !== null) for (const relay of relays) relay();
    this.#port.work.resume();
    if (waiting !== null) for (const child of waiting) child.resume();
  }

  /** Call it before a fenced node ends its calls: its descendants start nothing from now on (LSC1). */
  revoke(): void {
    this.#isRevoked = true;
  }

  /** The node has ended. If it was still waiting for its parent's confirmation, that never comes. */
  close(): void {
    const { core, lease } = this.#port;
    runningByClock.get(core.options.clock)?.delete(core.boot);
    if (lease.isUnconfirmed) this.revoke();
    if (this.#waiting === null) this.#stopWaiting();
    else this.resume();
  }

  #head(): LeaseChain {
    return this.#parent === null ? this : this.#parent.#head();
  }

  /** The replica that also runs the root is not the head of its chain. */
  get #isInReplica(): boolean {
    return this.#port.core.options.supervision.isOfReplica || (this.#parent !== null && this.#parent.#isInReplica);
  }

  /** LSC7 */
  #waitsForServer(call: Call): boolean {
    const own = this.#port.core;
    if (own.localSessions === null) return false;
    const { core, lease } = this.#head().#port;
    if (core.options.onOrphaned === "continue" && own.options.onOrphaned === "continue") return false;
    if (core.isOver || this.#isInReplica) return false; // LSC3
    const caller = this.#callerOf(call);
    if (caller === null || caller === own.path || pathBelow(core.path, caller) === null) return false;
    return lease.checkCutOff();
  }

  /** Whether the call has come through the head's parent. */
  #isFromOutside(call: Call): boolean {
    const caller = this.#callerOf(call);
    return caller === null || pathBelow(this.#head().#port.core.path, caller) === null;
  }

  #callerOf({ origin }: Call): string | null {
    return origin === null ? this.#port.core.commander : origin.caller;
  }

  #headPermits(call: Call, nowMs: number): boolean {
    const head = this.#head();
    if (head.#isValidForDescendants(nowMs)) return true;
    if (head.#isRevoked) return false;
    const { core, lease } = head.#port;
    const pauses = core.options.onOrphaned === "pause" && this.#port.core.options.onOrphaned === "pause";
    if (!pauses && !lease.isUnconfirmed) return true; // LSC6
    if (this.#isFromOutside(call)) return false;
    return core.options.supervision.isOfReplica || (lease.isOrphaned && !pauses); // LSC3, LSC6
  }

  #isValidForDescendants(nowMs: number): boolean {
    const { core, lease, pulse } = this.#port;
    if (core.options.autonomous || lease.isOfRoot) return true; // LSC2
    if (this.#isRevoked) return false; // LSC1
    return core.isOver || lease.isValid(pulse.latenessMs(nowMs));
  }

  /** Each ancestor passes the news on, because any of them may become the head. */
  #wait(): void {
    const parent = this.#parent;
    if (parent === null) return;
    parent.#waiting ??= new Set();
    parent.#waiting.add(this);
    parent.#wait();
  }

  #stopWaiting(): void {
    if (this.#parent !== null) this.#parent.#waiting?.delete(this);
  }
}
