/** Explains why durable actors wait on an autonomous node that has no parent: unlike the node's handlers, they need the root. */
import type { NodeRuntime } from "../../tree/node/runtime.js";

const ADVICE =
  "durable actors need the root, even on an autonomous node; to run them at a site that can be offline, see docs/guides/sites.md";

const warned = new WeakSet<NodeRuntime>();

/** Adds the advice to the reason of a failure, if the node is autonomous and offline. */
export function withOfflineAdvice(runtime: NodeRuntime, why: string): string {
  return isOfflineSite(runtime) ? `${why}; ${ADVICE}` : why;
}

/** Call it when the root has not answered. It warns once for each node, because a host may wait without a timeout. */
export function warnIfOfflineSite(runtime: NodeRuntime): void {
  const { log, path, isLeaving, isOver } = runtime.core;
  if (!isOfflineSite(runtime) || isLeaving || isOver || warned.has(runtime)) return;
  warned.add(runtime);
  log.warn({ event: "actors.siteOffline", path }, `${path} is offline, and ${ADVICE}`);
}

function isOfflineSite({ core, uplink }: NodeRuntime): boolean {
  return core.isAutonomous && (uplink?.isOpen === false || core.outage !== "");
}
