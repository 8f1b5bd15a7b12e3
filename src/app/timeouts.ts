/** Derives the timeouts of the parts from the option `failoverMs`. */
import type { NodeOptions } from "../tree/node/options/options.js";

export interface Timeouts {
  /** Of the log. An election ends 1.5 to 2 times this after the root's last record. */
  readonly silenceMs: number;
  /** Of locks, tasks and workflow runs. */
  readonly leaseMs: number;
  /** The failure detector's `deadMs` is also the lease of a host of actors. */
  readonly node: Pick<NodeOptions, "heartbeat" | "failureDetector">;
}

/** The default of ten seconds gives the defaults of the parts. */
export function timeoutsOf({ failoverMs }: { readonly failoverMs: number }): Timeouts {
  const share = (fraction: number): number => Math.round(failoverMs * fraction);
  return {
    silenceMs: share(0.3),
    leaseMs: failoverMs,
    node: {
      heartbeat: { minMs: share(0.05), maxMs: share(0.2) },
      failureDetector: { pauseMs: share(0.1), deadMs: failoverMs },
    },
  };
}
