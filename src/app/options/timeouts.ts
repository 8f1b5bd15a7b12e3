/** Derives the timeouts of the parts from the option `failoverMs`. */
import type { NodeOptions } from "../../tree/node/options/options.js";

export interface Timeouts {
  /** Of the log. An election ends 1.5 to 2 times this after the root's last record. */
  readonly silenceMs: number;
  /** Of locks, tasks and workflow runs. */
  readonly leaseMs: number;
  /** How long a replica is without contact before it says that it reaches no root: two of the root's heartbeats. */
  readonly rootlessMs: number;
  /** How often a replica checks its contact with the root, and its candidacy. */
  readonly tickMs: number;
  /** The failure detector's `deadMs` is also the lease of a host of actors. */
  readonly node: Pick<NodeOptions, "heartbeat" | "failureDetector">;
}

const TICK_MAX_MS = 250;

/** The default of ten seconds gives the defaults of the parts. */
export function timeoutsOf({ failoverMs }: { readonly failoverMs: number }): Timeouts {
  const share = (fraction: number): number => Math.round(failoverMs * fraction);
  return {
    silenceMs: share(0.3),
    leaseMs: failoverMs,
    rootlessMs: share(0.4),
    tickMs: Math.min(TICK_MAX_MS, share(0.05)),
    node: {
      heartbeat: { minMs: share(0.05), maxMs: share(0.2) },
      failureDetector: { pauseMs: share(0.1), deadMs: failoverMs },
    },
  };
}
