/**
 * Decides when a node sends a heartbeat. A peer that hears nothing for too long takes the node for dead, so a heartbeat
 * is sent when nothing else was sent for one interval.
 *
 * Heartbeats go in two directions, each with its own interval. The children get one broadcast for all of them, counted
 * from the child that has waited longest. The parent gets a status report. Each heartbeat names the next interval, so the
 * peer knows how long to wait.
 *
 * `Pulse` has the timer. It calls `sendDue` at `nextAtMs`, or earlier. It calls `resetIntervals` when the node starts,
 * changes its state, gets a session with its parent, or reconnects.
 *
 * Example, with `minMs` 400 and without jitter: an idle node sends heartbeats at 400, 900 and 1,525 ms. If it sends a
 * result to its parent at 800 ms, the parent's second heartbeat moves from 900 to 1,300 ms.
 *
 * HZ1. An interval counts from the last frame of any kind. So a busy link has no heartbeats, and no burst follows a stall.
 * HZ2. An interval starts at `minMs`, and grows with each heartbeat up to `maxMs`.
 *
 * `LocalHeartbeatSender` overrides the protected members for peers in the node's own thread.
 */
import { growInterval, jitteredMs } from "../../../../machines/node/heartbeat-interval.js";
import type { Children } from "../children/children.js";
import type { NodeCore } from "../core/core.js";
import type { Uplink } from "../parent/uplink.js";
import type { Reporter } from "./reporter.js";

export interface HeartbeatSenderPort {
  readonly core: NodeCore;
  readonly children: Children;
  /** The link to the parent; null for a root. */
  readonly uplink: Uplink | null;
  /** Writes the status reports. Its `promiseMs` is the parent's interval. */
  readonly reporter: Reporter;
}

export type Direction = "children" | "parent";

/** Jitter makes the timer up to a tenth early, so a heartbeat is due after this much of its interval. */
const DUE_FRACTION = 0.9;

export class HeartbeatSender<Port extends HeartbeatSenderPort> {
  protected readonly port: Port;
  protected childrenIntervalMs: number;

  constructor(port: Port) {
    this.port = port;
    this.childrenIntervalMs = port.core.options.heartbeat.minMs;
  }

  /** Returns when the next heartbeat is to be sent; Infinity if the node has no peer. */
  nextAtMs(): number {
    const { core, children, reporter } = this.port;
    const { random } = core.options;
    // `sentSinceMs` is a cheap estimate of `lastSentMs`, and never later.
    const childrenAtMs = endOfInterval(children.sentSinceMs, this.childrenIntervalMs, random());
    const parentAtMs = endOfInterval(this.parentLastSentMs, reporter.promiseMs, random());
    return Math.min(childrenAtMs, parentAtMs);
  }

  /** Sends a heartbeat in each direction in which nothing was sent for one interval. */
  sendDue(nowMs: number): void {
    if (isDue(this.port.children.lastSentMs, this.childrenIntervalMs, nowMs)) this.sendToChildren();
    if (this.isParentDue(nowMs)) this.sendToParent();
  }

  /** Starts both intervals again, because something has changed. */
  resetIntervals(): void {
    this.childrenIntervalMs = this.firstIntervalMs("children");
    this.port.reporter.promiseMs = this.firstIntervalMs("parent");
  }

  private sendToChildren(): void {
    this.childrenIntervalMs = this.nextIntervalMs("children", this.childrenIntervalMs);
    this.port.children.beat(Math.ceil(this.childrenIntervalMs));
  }

  protected sendToParent(): void {
    const { reporter } = this.port;
    reporter.promiseMs = this.nextIntervalMs("parent", reporter.promiseMs);
    reporter.beat();
  }

  protected isParentDue(nowMs: number): boolean {
    return isDue(this.parentLastSentMs, this.port.reporter.promiseMs, nowMs);
  }

  /** When the parent was last sent a frame; null without a session. */
  protected get parentLastSentMs(): number | null {
    return this.port.uplink?.channel?.lastSentMs ?? null;
  }

  protected firstIntervalMs(_to: Direction): number {
    return this.port.core.options.heartbeat.minMs; // HZ2
  }

  protected nextIntervalMs(_to: Direction, intervalMs: number): number {
    return growInterval(intervalMs, this.port.core.options.heartbeat); // HZ2
  }
}

function endOfInterval(lastSentMs: number | null, intervalMs: number, random: number): number {
  return lastSentMs === null ? Infinity : lastSentMs + jitteredMs(intervalMs, random); // HZ1
}

function isDue(lastSentMs: number | null, intervalMs: number, nowMs: number): boolean {
  return lastSentMs !== null && nowMs >= lastSentMs + Math.floor(intervalMs * DUE_FRACTION); // HZ1
}
