/** After an outage, children are neither blamed for the time that it took nor left waiting in a long backoff. */
import { nextBackoffMs } from "./backoff.js";
import type { ChildControl } from "./child-control.js";
import type { SupervisorAction } from "./supervision.js";

/** Gives each starting child its whole start time from `untilMs` on, because none could become ready before. */
export function extendStarts(children: ChildControl, untilMs: number): void {
  for (const child of children.order.timed()) {
    if (child.state !== "starting") continue;
    child.deadlineAtMs = Math.max(child.deadlineAtMs, untilMs + child.plan.startTimeoutMs);
  }
}

/** Shortens the backoff of the children that wait for a dependency, which may be back. Each gets its own jitter. */
export function dependencyBack(
  children: ChildControl,
  nowMs: number,
  random: () => number,
): readonly SupervisorAction[] {
  for (const child of children.order.all()) {
    if (!child.lacksDependency) continue;
    // An attempt in flight may have come too early. Its next delay is short, too.
    child.delayMs = 0;
    child.notBeforeMs = Math.min(child.notBeforeMs, nowMs + nextBackoffMs(children.options.backoff, 0, random()));
    children.endCooldownIfDue(child, nowMs);
  }
  return children.settle(nowMs);
}
