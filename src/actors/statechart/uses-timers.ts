/** Finds out whether a machine sets timers, as far as its declaration shows. */
import type { AnyStateMachine } from "xstate";
import { actionsOf, isMachine, withDescendants } from "../../statechart/describe.js";

/** Whether the machine, or one that it may invoke or spawn, has an `after` or a delayed `raise` or `sendTo`. */
export function usesTimers(machine: AnyStateMachine, seen: Set<AnyStateMachine> = new Set()): boolean {
  if (seen.has(machine)) return false;
  seen.add(machine);
  const nodes = withDescendants(machine.root);
  const actions = actionsOf(machine);
  if (nodes.some(({ after }) => after.length > 0) || actions.some(isDelayed)) return true;
  const invoked = nodes.flatMap(({ config }) => [config.invoke ?? []].flat());
  const children = [
    ...Object.values<unknown>(machine.implementations.actors),
    ...[...invoked, ...actions].map((each) => Reflect.get(Object(each), "src") as unknown),
  ];
  return children.some((child) => isMachine(child) && usesTimers(child, seen));
}

function isDelayed(action: unknown): boolean {
  return typeof action === "function" && Reflect.get(action, "delay") !== undefined;
}
