/**
 * Sends fewer heartbeats to _local_ peers: those in the node's own thread. They cannot die without the node, and do not
 * judge its silence. At the usual rate, ten thousand idle nodes in one process would keep it busy with heartbeats alone.
 *
 * Every node has this sender. For its other peers, the rules of `HeartbeatSender` apply unchanged.
 *
 * LZ1. The interval is the long `localIntervalMs` for children that are all local, and for a local parent while the node
 *      has nothing to report.
 * LZ2. The first such interval is a random part of that, so nodes that start together do not send together ever after.
 * LZ3. A heartbeat for a local parent may wait in the thread's `Pacer`, behind those of other nodes.
 */
import { pacerOf } from "../../../base/time/pacer.js";
import { type Direction, HeartbeatSender, type HeartbeatSenderPort } from "./heartbeat-sender.js";
import { staysInThread } from "../core/thread-peers.js";

export interface LocalHeartbeatSenderPort extends HeartbeatSenderPort {
  /** The owner of the timer, which `schedule` sets again. */
  readonly pulse: { readonly isRunning: boolean; schedule(): void };
}

export class LocalHeartbeatSender extends HeartbeatSender<LocalHeartbeatSenderPort> {
  #isWaitingInPacer = false;

  /** The longest interval that any of the node's peers can have. */
  get longestIntervalMs(): number {
    const { localIntervalMs, heartbeat } = this.port.core.options;
    return this.isParentLocal && this.port.children.areLocal ? localIntervalMs : heartbeat.maxMs;
  }

  /** Returns the interval to promise to a new child. One that is not local must not get the long interval. */
  intervalForNewChildMs(isLocal: boolean): number {
    const { minMs } = this.port.core.options.heartbeat;
    return Math.ceil(!isLocal && this.isChildrenIntervalLong ? minMs : this.childrenIntervalMs);
  }

  /** Ends the children's long interval, if they have it. Returns their interval. */
  shortenChildrenInterval(): number {
    this.childrenIntervalMs = this.intervalForNewChildMs(false);
    return this.childrenIntervalMs;
  }

  /** Like `sendDue` while the transport is disconnected: only a local parent gets its heartbeat. */
  sendDueInOutage(nowMs: number): void {
    if (this.isParentLocal && this.isParentDue(nowMs)) this.sendToParent();
  }

  protected override firstIntervalMs(to: Direction): number {
    const { core, children, reporter } = this.port;
    const { heartbeat, localIntervalMs, random } = core.options;
    const isLong = to === "children" ? children.areLocal : this.isParentLocal && !reporter.hasNews; // LZ1
    if (!isLong) return super.firstIntervalMs(to);
    // An earlier broadcast would be work for each of many children, and none of them needs it.
    if (to === "children" && children.areMany && this.isChildrenIntervalLong) return this.childrenIntervalMs;
    return Math.max(heartbeat.minMs, Math.ceil(localIntervalMs * random())); // LZ2
  }

  protected override nextIntervalMs(to: Direction, intervalMs: number): number {
    const { core, children, reporter } = this.port;
    const isLong = to === "children" ? children.areLocal : this.isParentLocal && !reporter.isBusy; // LZ1
    return isLong ? core.options.localIntervalMs : super.nextIntervalMs(to, intervalMs);
  }

  /** Null while a heartbeat waits in the pacer, so that no second one becomes due. */
  protected override get parentLastSentMs(): number | null {
    return this.#isWaitingInPacer && this.isParentLocal ? null : super.parentLastSentMs;
  }

  protected override sendToParent(): void {
    const pacer = pacerOf(this.port.core.options.clock, "report");
    if (!this.isParentLocal || pacer.takeTurn()) return super.sendToParent();
    this.#isWaitingInPacer = true; // LZ3
    pacer.enqueue(() => this.sendAfterWaiting());
  }

  private sendAfterWaiting(): void {
    const { pulse } = this.port;
    this.#isWaitingInPacer = false;
    if (!pulse.isRunning || !this.isParentLocal) return;
    super.sendToParent();
    pulse.schedule();
  }

  /** For a root, whether its transport stays in this thread. */
  private get isParentLocal(): boolean {
    const { core, uplink } = this.port;
    return uplink === null ? staysInThread(core) : uplink.isLocal;
  }

  private get isChildrenIntervalLong(): boolean {
    return this.childrenIntervalMs > this.port.core.options.heartbeat.maxMs;
  }
}
