/** A child's process may outlive its supervisor. The old supervisor _releases_ the child, and the next one _adopts_ it. */
import type { ChildControl } from "./child-control.js";
import { isActive } from "./supervised-child.js";
import type { SupervisorAction } from "./supervision.js";

/** Takes a living process as the incarnation of a child that is to run and does not. Returns null for any other child. */
export function adopt(children: ChildControl, id: string, nowMs: number): readonly SupervisorAction[] | null {
  const child = children.get(id);
  if (child === undefined || isActive(child) || !child.wanted || children.order.isHalted) return null;
  children.send(child, { type: "child.adopted" }, nowMs);
  children.report(child, { decision: "adopted" }, nowMs);
  return children.settle(nowMs, child);
}

/** Lets the child of a halted supervisor live on without it. */
export function release(children: ChildControl, id: string, nowMs: number): readonly SupervisorAction[] {
  const child = children.get(id);
  if (child === undefined || !isActive(child)) return [];
  children.send(child, { type: "child.exited" }, nowMs);
  children.report(child, { decision: "released" }, nowMs);
  return children.takeActions();
}
