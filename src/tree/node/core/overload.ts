/** Reports that a node loses calls to a queue: as a warning at most once a minute, and for the list of problems. */
import type { NodeCore } from "./core.js";
import { RateLimit } from "../../../base/time/rate-limit.js";

export interface Overload {
  /** What the calls wait for: the path of a node or a pool, an actor, or a link. */
  readonly target: string;
  /** The operation of the latest call that was lost. */
  readonly name: string;
  readonly remedy: string;
}

interface Losses {
  latest: Overload;
  /** Since the last minute without any. */
  count: number;
  lostAtMs: number;
  warnedAtMs: number;
}

const INTERVAL_MS = 60_000;
/** A single impatient caller is no overload. */
const LOSSES_MIN = 5;

const lossesByCore = new WeakMap<NodeCore, Losses>();

/** Notes a call that was skipped, found its queue full, or timed out because it had waited. */
export function noteOverload(core: NodeCore, overload: Overload): void {
  const nowMs = core.now();
  const losses = recentLosses(core) ?? { latest: overload, count: 0, lostAtMs: nowMs, warnedAtMs: -Infinity };
  lossesByCore.set(core, losses);
  losses.latest = overload;
  losses.lostAtMs = nowMs;
  losses.count++;
  if (losses.count < LOSSES_MIN || nowMs - losses.warnedAtMs < INTERVAL_MS) return;
  losses.warnedAtMs = nowMs;
  const { target, name, remedy } = overload;
  core.log.warn(
    { event: "node.overloaded", path: core.path, target, name },
    `${describeOverload(overload)}; ${remedy}`,
  );
}

/** Notes a call that was lost while it waited for the link to a peer. */
export function noteLinkOverload(core: NodeCore, peer: string, name: string): void {
  const remedy = "send fewer or smaller calls, and check the link's bandwidth and whether the peer stalls";
  noteOverload(core, { target: `the link to ${peer}`, name, remedy });
}

/** Returns the overload that has cost the node a call within the last minute. */
export function overloadOf(core: NodeCore): Overload | undefined {
  const losses = recentLosses(core);
  return losses !== undefined && losses.count >= LOSSES_MIN ? losses.latest : undefined;
}

export function describeOverload({ target, name }: Overload): string {
  return `${target} is overloaded: calls of ${name} fail because its queue is too long`;
}

const rejectionLimits = new WeakMap<NodeCore, RateLimit>();

/** Keeps a flood of rejections out of the log: returns false for each key once a minute. */
export function isRepeatedRejection(core: NodeCore, key: string): boolean {
  const limit = rejectionLimits.get(core) ?? new RateLimit(core.options.clock, INTERVAL_MS);
  rejectionLimits.set(core, limit);
  return !limit.allows(key);
}

function recentLosses(core: NodeCore): Losses | undefined {
  const losses = lossesByCore.get(core);
  return losses !== undefined && core.now() - losses.lostAtMs < INTERVAL_MS ? losses : undefined;
}
