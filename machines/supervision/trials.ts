/**
 * A _trial_ is a start that `startChild` or `restartChild` waits for. If it fails, the caller gets the error, so the
 * supervisor need not restart the child.
 *
 * S6. A trial is not repeated, unless an added machine has crashed in its first step. Such a crash restarts no sibling
 *     and uses no shared budget. Where it would fail the supervisor, the trial fails instead.
 */
import type { ChildControl } from "./child-control.js";
import type { ChildLife } from "./child-life.js";

/**
 * Notes that the child's machine has crashed in its first step, and returns whether its trial goes on. Otherwise the
 * child counts as ready: its crashes cannot fail the supervisor, or have not reached the limit within a period.
 */
export function noteFirstStepCrash(children: ChildControl, id: string, nowMs: number): boolean {
  const child = children.get(id);
  if (child?.goal !== "firstTrial") return false;
  const canFailSupervisor = child.plan.restart !== "temporary" && children.budget.cooldownMs(child) === null;
  if (!canFailSupervisor) return false;
  child.firstCrashAtMs ??= nowMs;
  if (nowMs - child.firstCrashAtMs < children.options.periodMs) child.isTrialRepeated = true;
  return child.isTrialRepeated;
}

/** Counts a repeated trial as passed when `onFailure` stops the restarts: the crash can no longer fail the supervisor. */
export function passRepeatedTrial(children: ChildControl, child: ChildLife, nowMs: number): void {
  if (child.trial !== null && child.isTrialRepeated) children.markReady(child, nowMs);
}
