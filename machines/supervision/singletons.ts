/**
 * A _singleton_ is a child that several supervisors declare and only one runs: the leader of an election. The others
 * _stand by_. These functions tell a supervisor how that election goes.
 */
import type { ChildControl } from "./child-control.js";
import type { ChildLife, Trial } from "./child-life.js";
import { isActive } from "./supervised-child.js";
import type { SupervisorAction, SupervisorOptions } from "./supervision.js";

const TRIAL_EVENTS = { new: "start.requested", again: "restart.requested" } as const;

/** Whether the supervisor is to be a candidate in the singleton's election. It stays one until the child has exited. */
export function isCandidate(children: ChildControl, id: string): boolean {
  const child = children.get(id);
  if (child === undefined) return false;
  return isActive(child) || (!children.order.isHalted && !child.terminated && child.state !== "cooling");
}

/** Starts a singleton that stands by, because its supervisor has won the election. */
export function lead(
  children: ChildControl,
  id: string,
  trial: Trial | null,
  nowMs: number,
): readonly SupervisorAction[] {
  const child = children.get(id);
  if (child?.goal !== "standby" || child.state !== "stopped" || children.order.isHalted) return [];
  child.notBeforeMs = 0;
  children.send(child, { type: trial === null ? "election.won" : TRIAL_EVENTS[trial] }, nowMs);
  return children.settle(nowMs, child);
}

/** Kills a singleton at once, because another supervisor may run it. That counts as no restart. */
export function depose(children: ChildControl, id: string, reason: string, nowMs: number): readonly SupervisorAction[] {
  const child = children.get(id);
  if (child === undefined) return [];
  children.standBy(child, nowMs);
  children.send(child, { type: "restart.withdrawn" }, nowMs);
  if (isActive(child) && !child.killed) {
    children.send(child, { type: "child.stop" }, nowMs);
    children.kill(child, reason, nowMs);
  }
  return children.takeActions();
}

/**
 * Whether a singleton is to spend its backoff outside the election, so that a standby can try. Slow starts and missing
 * dependencies never exceed the restart limit, but their cause may be local.
 */
export function isStuckSingleton(child: ChildLife, { childIntensity }: SupervisorOptions): boolean {
  const cannotStart = child.lacksDependency || child.readyAtMs === Infinity;
  return child.plan.isSingleton === true && cannotStart && child.attempt > childIntensity;
}
