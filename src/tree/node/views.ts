/** What a node knows, as plain data: its own status and its cached view of each child. */
import type { CoordinationState, DegradedReason } from "../../../machines/node/coordination.js";
import { formatEpoch } from "../../../machines/node/epoch.js";
import type { LinkState } from "../../../machines/node/link.js";
import { REASON_DRAINING, REASON_LEAVING, STATES, type StatusReport } from "../protocol/messages.js";
import type { ChildLink } from "./children/child-link.js";
import { reasonsOf } from "./heartbeat/reporter.js";

export interface ChildView {
  readonly id: string;
  readonly path: string;
  /** The link as this parent sees it. */
  readonly link: LinkState;
  readonly critical: boolean;
  /** Listed in the options, rather than joined. */
  readonly listed: boolean;
  /** Dotted; empty when it was granted none. */
  readonly epoch: string;
  /** What the child last said of itself; null before it said anything. */
  readonly status: ChildStatus | null;
  /**
   * The age of `status` in milliseconds, or null before the first. It is 0 for a child in the same thread that has nothing
   * new to report. A busy child's answers replace its reports. `tree()` asks for fresh ones.
   */
  readonly ageMs: number | null;
  /** Commands sent to it or waiting for it. */
  readonly pending: number;
  /** The child's latest state from `setReported`, also while the child is offline. Treat it as read-only. */
  readonly reported?: unknown;
}

export interface ChildStatus {
  readonly state: CoordinationState;
  readonly reasons: readonly DegradedReason[];
  /** It takes no new commands: it is stopping, or drains. */
  readonly draining: boolean;
  /** Handlers running. */
  readonly running: number;
  /** Commands queued. */
  readonly queued: number;
  /** Nodes of its subtree, itself included. */
  readonly nodes: number;
  /** Of those, SYNCHRONIZED or DEGRADED. */
  readonly available: number;
  /** Lifeguard's score of its own troubles, 0 to 7. */
  readonly localHealth: number;
  /** The version of this node's `synchronize` that the child has; 0 for none. */
  readonly syncVersion: number;
}

export interface NodeStatus {
  readonly path: string;
  readonly state: CoordinationState;
  readonly reasons: readonly DegradedReason[];
  readonly failure: string | null;
  readonly epoch: string;
  readonly running: number;
  readonly queued: number;
  /** Nodes of the subtree, as last reported. */
  readonly nodes: number;
  readonly available: number;
  readonly localHealth: number;
  /** False while the transport is down: the node then keeps its state, and what it knows of others grows old. */
  readonly connected: boolean;
  /** Inbound messages that were dropped, by reason. */
  readonly dropped: Readonly<Record<string, number>>;
}

export function childView(link: ChildLink, nowMs: number): ChildView {
  const { id, path, state, critical, listed, report, reportAtMs } = link;
  const ageMs = link.localCore?.owner?.pulse.isCalm === true ? 0 : nowMs - reportAtMs;
  return {
    id,
    path,
    link: state,
    critical,
    listed,
    epoch: formatEpoch(link.epoch),
    status: report === null ? null : toStatus(report),
    ageMs: report === null ? null : ageMs,
    pending: link.pending + (link.pool?.size ?? 0),
    ...(link.reported !== undefined && { reported: link.reported }),
  };
}

function toStatus(report: StatusReport): ChildStatus {
  const { running, queued, nodes, available, localHealth, syncVersion } = report;
  return {
    state: STATES[report.state] ?? "DISCONNECTED",
    reasons: reasonsOf(report.reasons),
    draining: (report.reasons & (REASON_DRAINING | REASON_LEAVING)) !== 0,
    running,
    queued,
    nodes,
    available,
    localHealth,
    syncVersion,
  };
}
